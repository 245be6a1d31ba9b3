package chain_test

import (
	"io"
	"math/big"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

type linked struct{ Next *linked }

func linkedList(n int) (l *linked) {
	for range n {
		l = &linked{l}
	}
	return l
}

func TestMarshalRefusesWhatWouldNotComeBack(t *testing.T) {
	type inner struct{ Name string }
	cycle := new(linked)
	cycle.Next = cycle
	for want, v := range map[string]any{
		"65536":                make([]uint16, 1<<16+1),
		"nested level 16":      linkedList(17),
		"cyclic":               cycle,
		"not UTF-8":            struct{ inner }{inner{"\xfe"}},
		`"\xc0"`:               map[string]int{"\xc0": 1},
		"big.Int":              new(big.Int).Lsh(big.NewInt(1), 64),
		"fraction of a second": []*time.Time{new(time.Unix(5, 1))},
		"only unexported":      big.NewRat(1, 3),
		"interface error":      []error{io.EOF},
		"points to nil":        struct{ P **int }{new(*int)},
		"two keys":             map[*int]bool{new(1): true, new(1): false},
	} {
		_, err := chain.Marshal(v)
		require.ErrorIs(t, err, chain.ErrEncoding, want)
		require.ErrorContains(t, err, want)
	}
}

func TestMarshalRoundTripsAtTheLimits(t *testing.T) {
	for _, v := range []any{
		make([]uint16, 1<<16), make([]byte, 1<<17), linkedList(16), "é", new(big.Int).SetUint64(1<<64 - 1),
		time.Unix(5, 0).UTC(), time.Time{}, map[[2]byte]struct{}{{1}: {}, {2}: {}},
	} {
		raw, err := chain.Marshal(v)
		require.NoError(t, err)
		back := reflect.New(reflect.TypeOf(v))
		require.NoError(t, chain.Unmarshal(raw, back.Interface()))
		require.Equal(t, v, back.Elem().Interface())
	}
}
