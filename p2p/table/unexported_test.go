package table_test

import (
	mathbig "math/big"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/p2p/table"
)

type (
	transfer struct {
		To     string
		amount int
	}
	// tally is an item, which reflection would encode as an empty map.
	tally struct{ n uint64 }
	// coded has the methods of a generated message, which answer for its fields.
	coded struct{ n uint64 }
)

func (t tally) AppendCBOR(b []byte) ([]byte, error)  { return cbor.AppendUint(b, t.n), nil }
func (t *tally) ReadCBOR(r *cbor.Reader)             { cbor.SetUint(r, &t.n) }
func (c *coded) AppendCBOR(b []byte) ([]byte, error) { return cbor.AppendUint(b, c.n), nil }
func (*coded) ParseCBOR([]byte) error                { return nil }

// The refusal does not depend on the value, so that the first test of a message meets it.
func TestAppendBodyRefusesTypeWithUnexportedField(t *testing.T) {
	for want, v := range map[string]any{
		"field amount of table_test.transfer": &transfer{amount: 0},
		"field List[].amount of":              &struct{ List []*transfer }{},
		"field [].amount of map[string]":      map[string]transfer{},
		"field [].amount of map[table_test":   map[transfer]int{},
		"field transfer.amount of":            &struct{ transfer }{},
		"field Mutex.mu of":                   &struct{ sync.Mutex }{},
		"does not call AppendCBOR":            &struct{ T tally }{},
		"field C.n of":                        &struct{ C coded }{},
		"field byJSON of": &struct {
			byJSON int `json:"-"`
		}{},
		"field besidePoint of": &struct {
			chain.Point
			besidePoint int
		}{},
		"field besideCode of": &struct {
			coded
			besideCode int
		}{},
	} {
		for range 2 { // the second verdict is cached
			_, err := table.AppendBody(nil, v)
			require.ErrorIs(t, err, chain.ErrEncoding, want)
			require.ErrorContains(t, err, want)
		}
	}
}

func TestAppendBodyAcceptsTaggedFieldsAndOwnEncodings(t *testing.T) {
	v := &struct {
		_      struct{} `cbor:",toarray"`
		When   time.Time
		Where  []netip.Addr
		Amount *mathbig.Int
		Header *chain.Header
		Secret string `json:"-"`
		cached int    `cbor:"-"`
	}{When: time.Unix(7, 0), Amount: mathbig.NewInt(7), cached: 1}
	want, err := chain.Marshal(v)
	require.NoError(t, err)
	body, err := table.AppendBody(nil, v)
	require.NoError(t, err)
	require.Equal(t, want, body)

	body, err = table.AppendBody(nil, &coded{7})
	require.NoError(t, err)
	require.Equal(t, []byte{7}, body)

	_, err = chain.Marshal(&transfer{amount: 7})
	require.NoError(t, err, "stored blocks must replay")
}
