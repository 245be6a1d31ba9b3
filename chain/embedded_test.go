package chain_test

import (
	"math/big"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// endpoint overrides the encoder that it would inherit.
type endpoint struct {
	netip.Addr
	Port uint16
}

func (e endpoint) MarshalBinary() ([]byte, error) {
	return netip.AddrPortFrom(e.Addr, e.Port).MarshalBinary()
}

func TestMarshalRefusesToDropFields(t *testing.T) {
	type (
		amount struct{ *big.Int }
		tagged struct {
			*big.Int `cbor:"n"`
		}
		stamped struct {
			time.Time
			N int
		}
		inherited endpoint
		twice     struct {
			X int `cbor:"1,keyasint"`
			Y int `cbor:"1,keyasint"`
		}
	)
	five, at, ip := big.NewInt(5), time.Unix(5, 0), netip.IPv6Loopback()
	for _, v := range []any{amount{five}, stamped{at, 7}, []*inherited{{ip, 7}}, twice{1, 2}} {
		_, err := chain.Marshal(v)
		require.ErrorIs(t, err, chain.ErrEncoding, "%T", v)
	}
	for _, v := range []any{amount{}, tagged{five}, struct{ time.Time }{at}, endpoint{ip, 7}} {
		_, err := chain.Marshal(v)
		require.NoError(t, err, "%T", v)
	}
}

type panicking struct{ values []byte }

func (p panicking) MarshalBinary() ([]byte, error) { return p.values[:1], nil }

func TestEmbeddedPointerGivesAnError(t *testing.T) {
	type (
		address struct{ *netip.Addr }
		message struct{ Peers []address }
	)
	_, err := chain.Marshal(message{[]address{{}}})
	require.ErrorIs(t, err, chain.ErrEncoding)
	require.ErrorContains(t, err, "address inherits its encoding from the embedded *netip.Addr")

	raw, err := chain.Marshal(message{[]address{{new(netip.IPv6Loopback())}}})
	require.NoError(t, err)
	require.ErrorContains(t, chain.Unmarshal(raw, new(message)), "embedded *netip.Addr")

	require.Panics(t, func() { _, _ = chain.Marshal(panicking{}) }, "other bugs stay visible")
}
