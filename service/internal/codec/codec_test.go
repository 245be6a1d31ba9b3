package codec

import (
	"errors"
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestRoundTrip(t *testing.T) {
	type value struct {
		Text        string
		At          time.Time
		Big         *big.Int
		Address     netip.Addr
		None, Empty []int
		Long        []bool
		Next        *value
	}
	want := value{"\xff", time.Unix(1, 2).UTC(), new(big.Int).Lsh(big.NewInt(1), 100), netip.IPv6Loopback(), nil, []int{}, make([]bool, 140_000), nil}
	for range 40 {
		want.Next = &value{Next: want.Next}
	}
	c, err := New[value]()
	require.NoError(t, err)
	raw, err := c.Encode(want)
	require.NoError(t, err)
	got, err := c.Decode(raw)
	require.NoError(t, err)
	require.True(t, reflect.DeepEqual(want, got))
}

func refusal[T any](T) error { _, err := New[T](); return err }

func TestLossyTypesAreRefused(t *testing.T) {
	require.ErrorContains(t, refusal([]struct{ amount int }{{1}}), "amount is not exported")
	require.ErrorContains(t, refusal(map[int]struct{ Err error }{}), "field Err: error is of kind interface")
	require.ErrorContains(t, refusal(struct {
		Secret string `json:"-"`
	}{}), "json tag of field Secret")
	require.ErrorContains(t, refusal(struct {
		time.Time
		N int
	}{}), "embedded time.Time")
}

func TestFieldsOfOneNameAreRefused(t *testing.T) {
	type From struct{ ID string }
	type To struct{ ID string }
	type List struct{ *List }
	require.ErrorContains(t, refusal([]struct {
		From
		*To
	}{}), `From.ID and To.ID are both named "ID"`)
	require.ErrorContains(t, refusal(struct {
		From
		Sender string `cbor:"ID,omitempty"`
	}{}), "From.ID and Sender")
	require.ErrorContains(t, refusal(List{}), "embeds itself")
	require.ErrorContains(t, refusal(struct {
		time.Time
		netip.Addr
	}{}), "embedded time.Time")
	require.NoError(t, refusal(struct {
		From
		To `cbor:"to"`
	}{}))
}

func TestExactDecodingRefusesAFieldThatIsSetToZero(t *testing.T) {
	type value struct{ A int }
	c, err := New[value]()
	require.NoError(t, err)
	require.NoError(t, c.Schema().Decode([]byte("\xa1\x61A\x01"), new(value), Exact))
	require.ErrorContains(t, c.Schema().Decode([]byte("\xa1\x61A\x00"), new(value), Exact), "cannot tell its value from none")
}

// encodedOnce cannot be encoded again once it has been decoded.
type encodedOnce struct{ Decoded bool }

func (o encodedOnce) MarshalBinary() ([]byte, error) {
	if o.Decoded {
		return nil, errors.ErrUnsupported
	}
	return []byte{1}, nil
}

func (o *encodedOnce) UnmarshalBinary([]byte) error {
	o.Decoded = true
	return nil
}

func TestInheritKeepsTheLastRoundTripThatSucceeds(t *testing.T) {
	type value struct {
		Labels map[string]int `json:",omitempty"`
		Custom encodedOnce
	}
	c, err := New[value]()
	require.NoError(t, err)
	v := value{Labels: map[string]int{}}
	require.True(t, c.Schema().Inherit(&v))
	require.Nil(t, v.Labels)
}
