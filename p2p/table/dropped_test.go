package table_test

import (
	"net/netip"
	"reflect"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/p2p/internal/dropped"
	"github.com/synodkit/synod/p2p/table"
)

type (
	plainID  struct{ ID int }
	otherID  struct{ ID int }
	deepID   struct{ plainID }
	taggedID struct {
		Number int `cbor:"ID"`
	}
	jsonID struct {
		Number int `json:"ID,omitempty"`
	}
	excludedID struct {
		Number int `cbor:"-"`
		plainID
		ID struct{} `cbor:"-"`
	}
	keyedID struct {
		plainID `cbor:"ID"`
	}
)

// Of two fields with one key, the encoder keeps the shallower, or else the only one whose tag names it.
func TestAppendBodyRefusesExactlyTheShadowedFieldsThatDoNotArrive(t *testing.T) {
	type (
		equal struct {
			plainID
			otherID
		}
		byTag struct {
			plainID
			taggedID
		}
		byJSON struct {
			plainID
			jsonID
		}
		bothTagged struct {
			taggedID
			jsonID
		}
		byDepth struct {
			deepID
			otherID
		}
		depthOverTag struct {
			taggedID
			ID int
		}
		byPointer struct {
			*Record
			ID string
		}
	)
	for _, v := range []any{
		&equal{plainID: plainID{1}}, &equal{otherID: otherID{1}},
		&byTag{plainID: plainID{1}}, &byTag{taggedID: taggedID{1}},
		&byJSON{plainID: plainID{1}}, &byJSON{jsonID: jsonID{1}},
		&bothTagged{taggedID: taggedID{1}},
		&byDepth{deepID: deepID{plainID{1}}}, &byDepth{otherID: otherID{1}},
		&depthOverTag{taggedID: taggedID{1}}, &depthOverTag{ID: 1},
		&byPointer{Record: &Record{ID: 1}}, &byPointer{Record: &Record{Size: 1}},
		&excludedID{plainID: plainID{1}}, &keyedID{plainID{1}},
	} {
		body, err := chain.Marshal(v)
		require.NoError(t, err)
		received := reflect.New(reflect.TypeOf(v).Elem()).Interface()
		arrives := chain.Unmarshal(body, received) == nil && reflect.DeepEqual(v, received)
		_, err = table.AppendBody(nil, v)
		require.Equal(t, arrives, err == nil, "%#v: %v", v, err)
	}
}

type (
	Record struct{ ID, Size int }
	Coin   = coin
	// Loop embeds a pointer to itself.
	Loop struct {
		*Loop
		N int
	}
	EmptyLoop struct{ *EmptyLoop }
	Number    int
	number    int
	tree      struct{ Children []tree }
	// stamped is an item that inherits the encoding of reflection, and whose own carries more.
	stamped struct {
		chain.Point
		stamp uint64 `cbor:"-"`
	}
	// counter is an item without an exported field.
	counter struct {
		n uint64 `cbor:"-"`
	}
	// newer overrides the encoding that it would inherit.
	newer struct {
		version1
		Added int
	}
)

func (s stamped) AppendCBOR(b []byte) ([]byte, error) { return cbor.AppendUint(b, s.stamp), nil }
func (s *stamped) ReadCBOR(r *cbor.Reader)            { cbor.SetUint(r, &s.stamp) }
func (c counter) AppendCBOR(b []byte) ([]byte, error) { return cbor.AppendUint(b, c.n), nil }
func (c *counter) ReadCBOR(r *cbor.Reader)            { cbor.SetUint(r, &c.n) }
func (*newer) AppendCBOR(b []byte) ([]byte, error)    { return b, nil }

func TestAppendBodyFindsALossAtAnyPlace(t *testing.T) {
	loop := &Loop{}
	loop.Loop = loop
	for want, v := range map[string]any{
		"field [].units of map[table_test.coin]": map[coin]int{{units: 1}: 1},
		"field [].units of map[string]":          map[string]coin{"a": {units: 1}},
		"field [0].units of [1]":                 [1]coin{{units: 1}},
		"field Coin.units of":                    &struct{ Coin }{coin{units: 1}},
		"field counter.n of": &struct {
			counter
			version1 // with a second AppendCBOR, the struct itself has none
		}{counter: counter{1}},
		"field coin.units of":      &struct{ coin }{coin{units: 1}},
		"does not call AppendCBOR": &struct{ S stamped }{stamped{stamp: 1}},
		"cyclic":                   loop,
		"field Seal of": &struct {
			*chain.Header
			Seal int
		}{Header: &chain.Header{}, Seal: 1},
		"field Port of": &struct {
			netip.Addr
			Port int
		}{Port: 1},
		"field Sent of": &struct {
			chain.Point
			Sent int `cbor:"sent" json:"-"`
		}{Sent: 1},
		"field Generated of": &struct {
			version1
			Generated int `json:"-"`
		}{Generated: 1},
	} {
		_, err := table.AppendBody(nil, v)
		require.ErrorContains(t, err, want)
	}
	for _, v := range []any{
		&tree{Children: []tree{{}}},
		&newer{Added: 1},
		&struct {
			Coins []coin
			local coin `cbor:"-"`
			Bytes []byte
		}{local: coin{units: 1}, Bytes: []byte{1}},
	} {
		_, err := table.AppendBody(nil, v)
		require.NoError(t, err, "%T", v)
	}
	require.NoError(t, dropped.CheckValue((*version2)(nil)))
}

func TestOnlyFieldsWithDataCountBesideAnInheritedEncoding(t *testing.T) {
	fields := reflect.TypeOf(struct {
		sync.Mutex
		EmptyLoop
		number
		Excluded int `cbor:"-"`
		local    Record
		Number
		*Record
		deepID
		netip.Addr
		stamped
		counter
		Named sync.Mutex
	}{})
	var carried []string
	for f := range fields.Fields() {
		if dropped.Carries(f) {
			carried = append(carried, f.Name)
		}
	}
	require.Equal(t, []string{"Number", "Record", "deepID", "Addr", "stamped", "counter", "Named"}, carried)

	type wrapped struct{ version2 }
	type shallowest struct {
		wrapped
		newer
	}
	require.ErrorContains(t, dropped.CheckType(reflect.TypeFor[wrapped]()), "field Left of")
	require.ErrorContains(t, dropped.CheckType(reflect.TypeFor[shallowest]()), "field wrapped of")
	for _, v := range []any{0, newer{}, deepID{}, seenPoint{}.Point, struct {
		version1
		local int
	}{}} {
		require.NoError(t, dropped.CheckType(reflect.TypeOf(v)), "%T", v)
	}
}
