package canon

import (
	"encoding/hex"
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPortableIntegers(t *testing.T) {
	type named int
	type packed struct {
		A named
		B [1]uint
	}
	type paddedOn64Bits struct {
		A uint32
		B int64
	}
	for want, value := range map[string]any{
		"feffffffffffffff":                      -2,
		"ffffffff00000000":                      uint(1<<32 - 1),
		"fdffffffffffffff" + "0400000000000000": packed{-3, [1]uint{4}},
		"01000000" + "0500000000000000":         []int{5},
		"06000000" + "0700000000000000":         paddedOn64Bits{6, 7},
	} {
		codec := NewCodec(value)
		raw := codec.Append(nil, value)
		require.Equal(t, want, hex.EncodeToString(raw[1:]))
		decoded, err := codec.Decode(raw)
		require.NoError(t, err)
		require.Equal(t, value, decoded)
		_, err = codec.Decode(raw[:len(raw)-1])
		require.ErrorIs(t, err, ErrMessage)
	}
}

func TestPortableDecodingNeverTruncates(t *testing.T) {
	for wide, narrow := range map[int64]any{1 << 31: 0, -1<<31 - 1: [1]int{}, 1 << 32: uint(0), -1: uint(0)} {
		_, err := NewCodec(narrow).Decode(NewCodec(wide).Append(nil, wide))
		require.Equal(t, bits.UintSize == 32, err != nil, "%d as %T: %v", wide, narrow, err)
	}
}
