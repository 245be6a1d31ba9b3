package table_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/p2p/table"
)

// coin is an item whose encoding carries units, and not cached. Their tags let its type pass.
type coin struct {
	Denom  string
	units  uint64 `cbor:"-"`
	cached string `cbor:"-"`
}

func (c coin) AppendCBOR(b []byte) ([]byte, error) {
	return cbor.AppendUint(cbor.AppendText(cbor.AppendArray(b, 2), c.Denom), c.units), nil
}

func (c *coin) ReadCBOR(r *cbor.Reader) {
	r.Array(2)
	cbor.SetText(r, &c.Denom)
	cbor.SetUint(r, &c.units)
}

// version1 has the methods of a generated message.
type version1 struct{ N uint64 }

func (m *version1) AppendCBOR(b []byte) ([]byte, error) { return cbor.AppendUint(b, m.N), nil }
func (*version1) ParseCBOR([]byte) error                { return nil }

type (
	version2 struct {
		version1
		Left  int
		Local int `cbor:"-"`
	}
	wallet struct {
		Coins  []coin
		Labels map[string]*coin
	}
	payment struct {
		chain.Point
		Amount uint64
	}
	record   struct{ ID, Size int }
	extended struct {
		record
		ID string
	}
	ring struct {
		extended    // it shadows a field, so the values are examined
		Left, Right *ring
	}
	seenPoint struct {
		chain.Point
		Seen bool `json:"-"`
	}
	row struct {
		record
		At seenPoint
	}
)

func TestAppendBodyRefusesToDropField(t *testing.T) {
	cyclic := &ring{}
	cyclic.Left, cyclic.Right = cyclic, cyclic
	for want, v := range map[string]any{
		"field Left of":           &version2{Left: 7},
		"field Coins[1].units of": &wallet{Coins: []coin{{}, {Denom: "atom", units: 5}}},
		"field Labels[].units of": &wallet{Labels: map[string]*coin{"a": {units: 5}}},
		"field units of":          &coin{Denom: "atom", units: 5},
		"field Amount of":         &struct{ payment }{payment{Amount: 5}},
		"field record.ID of":      &extended{record: record{ID: 5}},
		"cyclic":                  cyclic,
	} {
		_, err := table.AppendBody(nil, v)
		require.ErrorIs(t, err, chain.ErrEncoding, want)
		require.ErrorContains(t, err, want)
	}
}

// A peer of an earlier release expects these bytes.
func TestAppendBodyKeepsBytesOfWhatArrives(t *testing.T) {
	body, err := table.AppendBody(nil, &version2{version1: version1{5}, Local: 7})
	require.NoError(t, err)
	require.Equal(t, []byte{5}, body)
	for _, v := range []any{
		&wallet{Coins: []coin{{Denom: "atom", cached: "not sent by the item either"}}, Labels: map[string]*coin{"a": nil}},
		&extended{record: record{Size: 5}, ID: "outer"},
		&payment{Point: chain.Point{Slot: 5}},
		&seenPoint{Seen: true},
		&struct {
			At    seenPoint
			Coins []coin
		}{At: seenPoint{Seen: true}},
		(*wallet)(nil),
		nil,
	} {
		want, err := chain.Marshal(v)
		require.NoError(t, err)
		body, err := table.AppendBody(nil, v)
		require.NoError(t, err)
		require.Equal(t, want, body)
	}
}

// Examining each element would cost ten times as much as encoding it.
func TestAppendBodyJudgesHarmlessListByItsType(t *testing.T) {
	rows := slices.Repeat([]row{{record: record{ID: 1, Size: 2}}}, 1000)
	plain := testing.AllocsPerRun(2, func() {
		_, err := chain.Marshal(&rows)
		require.NoError(t, err)
	})
	checked := testing.AllocsPerRun(2, func() {
		_, err := table.AppendBody(nil, &rows)
		require.NoError(t, err)
	})
	require.Less(t, checked-plain, float64(len(rows)))
}
