package show

import (
	"math"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"github.com/stretchr/testify/require"
)

func TestDecodedAgreesWithTheLibrary(t *testing.T) {
	for _, value := range [][]any{
		{0, 23, 24, 256, 65536, uint64(math.MaxUint64)},
		{-1, -25, int64(math.MinInt64)},
		{"", "a \"b\"", []byte{}, []byte{0, 0xff}},
		{true, false, nil, []int{}, map[int]int{}},
		{map[string][]int{"Log": {1, 2}}, struct{ Term, Vote int }{7, 2}, cbor.Tag{Number: 1, Content: 5}},
	} {
		raw, err := cbor.Marshal(value)
		require.NoError(t, err)
		want, err := cbor.Diagnose(raw)
		require.NoError(t, err)
		text, ok := decoded(raw)
		require.True(t, ok, want)
		require.Equal(t, want, text)

		_, ok = decoded(raw[:len(raw)-1])
		require.False(t, ok, "%s without its last byte", want)
		_, ok = decoded(append(raw, 0))
		require.False(t, ok, "%s with a further byte", want)
	}
}

func TestDecodedRefusesWhatItCannotShow(t *testing.T) {
	for name, raw := range map[string]string{
		"a false length":       "\x9b\xff\xff\xff\xff\xff\xff\xff\xff\x00",
		"an indefinite length": "\x9f\x00\xff",
		"a float":              "\x81\xf9\x00\x14",
		"below int64":          "\x81\x3b\xff\xff\xff\xff\xff\xff\xff\xff",
		"no UTF-8":             "\x81\x61\xff",
	} {
		_, ok := decoded([]byte(raw))
		require.False(t, ok, name)
	}
}
