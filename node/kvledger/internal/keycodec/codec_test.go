package keycodec

import (
	"bytes"
	"cmp"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type key struct {
	Text  string
	Small [1]int16
	Bytes [1]byte
	Large uint64
}

func FuzzOrderAndRoundTrip(f *testing.F) {
	f.Add("a", "a\x00", int16(1), int16(-1), uint64(0), uint64(0))
	f.Add("\x00\x01", "\x00\xff", int16(0), int16(0), uint64(0), uint64(0))
	f.Add("", "", int16(-1), int16(1), uint64(0), uint64(0))
	f.Add("a", "a", int16(0), int16(0), uint64(256), uint64(255))
	f.Fuzz(func(t *testing.T, s1, s2 string, i1, i2 int16, u1, u2 uint64) {
		encode := func(k key) []byte {
			raw, err := Append(nil, reflect.ValueOf(&k).Elem())
			require.NoError(t, err)
			var back key
			require.True(t, Decode(string(raw), reflect.ValueOf(&back).Elem()))
			require.Equal(t, k, back)
			for n := range raw {
				require.False(t, Decode(string(raw[:n]), reflect.ValueOf(&back).Elem()))
			}
			return raw
		}
		got := bytes.Compare(encode(key{s1, [1]int16{i1}, [1]byte{7}, u1}), encode(key{s2, [1]int16{i2}, [1]byte{7}, u2}))
		require.Equal(t, cmp.Or(cmp.Compare(s1, s2), cmp.Compare(i1, i2), cmp.Compare(u1, u2)), got)
	})
}

func TestUnorderedTypesAreRefused(t *testing.T) {
	for _, pointer := range []any{new(float64), new(*int), new(time.Time), new(struct{ _ int })} {
		_, err := Append(nil, reflect.ValueOf(pointer).Elem())
		require.Error(t, err, "%T", pointer)
	}
}

func TestPrefixHasFromNoneToAllOfTheFields(t *testing.T) {
	for fields, valid := range map[int]bool{-1: false, 0: true, 4: true, 5: false} {
		_, err := Prefix(reflect.ValueOf(new(key)).Elem(), fields)
		require.Equal(t, valid, err == nil, "%d fields", fields)
	}
}

func TestLayoutKeepsItsNumberOfFields(t *testing.T) {
	one, two := reflect.TypeFor[struct{ A int }](), reflect.TypeFor[struct{ A, B int }]()
	require.True(t, SameLayout(two, reflect.TypeFor[struct{ A, Renamed int8 }]()))
	require.False(t, SameLayout(one, two))
	require.False(t, SameLayout(two, one))
}
