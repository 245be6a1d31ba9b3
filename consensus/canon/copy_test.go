package canon

import (
	"encoding/binary"
	"runtime"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

type reference struct {
	Round  uint64
	Digest [32]byte
}

// agreesWithBinary compares T and []T with encoding/binary, whose format for fixed sizes is the same.
func agreesWithBinary[T any](t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Make[T](), 1, 5).Draw(t, "values")
		want, err := binary.Append(putLength(nil, len(values)), binary.LittleEndian, values)
		require.NoError(t, err)
		require.Equal(t, want, put(values))
		require.Equal(t, want[lengthBytes:][:binary.Size(values[0])], put(values[0]))

		_, _, ok := take[[]T](want[:rapid.IntRange(0, len(want)-1).Draw(t, "prefix")])
		require.False(t, ok)
		input := append(want, 7)
		got, rest, ok := take[[]T](input)
		require.True(t, ok)
		require.Equal(t, []byte{7}, rest)
		clear(input)
		require.Equal(t, values, got, "the value shares no memory with the input")
	})
}

func TestFixedSizeTypesAgreeWithEncodingBinary(t *testing.T) {
	t.Run("hash", agreesWithBinary[[32]byte])
	t.Run("nested arrays", agreesWithBinary[[2][3]int16])
	t.Run("bools", agreesWithBinary[[3]bool])
	t.Run("no padding", agreesWithBinary[reference])
	t.Run("inner padding", agreesWithBinary[[2]inner])
	t.Run("trailing padding", agreesWithBinary[struct {
		A float64
		B uint8
	}])
}

func TestNestedBoolsAreValidated(t *testing.T) {
	_, _, ok := take[[2]bool]([]byte{1, 2})
	require.False(t, ok)
	_, _, ok = take[[1]struct {
		N   uint8
		Yes bool
	}]([]byte{1, 2})
	require.False(t, ok)
}

// inverted is a byte with a custom encoding.
type inverted uint8

func (v inverted) AppendBinary(b []byte) ([]byte, error) { return append(b, ^byte(v)), nil }
func (v *inverted) UnmarshalBinary(b []byte) error       { *v = inverted(^b[0]); return nil }

func TestArraysKeepCustomEncodings(t *testing.T) {
	require.Equal(t, []byte{1, 0, 0, 0, 0xfe}, put([1]inverted{1}))
}

func TestDecodingReplacesASlice(t *testing.T) {
	old := []reference{{Round: 1}, {Round: 2}}
	for _, want := range [][]reference{{{Round: 3}}, nil} {
		got := old
		_, ok := For[[]reference]().Take(put(want), unsafe.Pointer(&got))
		require.True(t, ok)
		require.Equal(t, want, got)
		require.Equal(t, []reference{{Round: 1}, {Round: 2}}, old)
	}
}

func TestDecodingASliceDoesNotAllocatePerElement(t *testing.T) {
	var got []inner
	plan, input := For[[]inner](), put(make([]inner, 1000))
	require.Less(t, testing.AllocsPerRun(10, func() { plan.Take(input, unsafe.Pointer(&got)) }), 5.0)
	require.Len(t, got, 1000)
}

func TestFalseLengthAllocatesLittle(t *testing.T) {
	const claimed = 1 << 16
	input := append(putLength(nil, claimed), make([]byte, claimed)...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, ok := take[[][1024]byte](input)
	runtime.ReadMemStats(&after)
	require.False(t, ok)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8*len(input)))
}

func BenchmarkReferences(b *testing.B) {
	values := make([]reference, 16)
	plan, buf := For[[]reference](), put(values)
	b.Run("encode/canon", func(b *testing.B) {
		for b.Loop() {
			plan.Put(buf[:0], unsafe.Pointer(&values))
		}
	})
	b.Run("encode/binary", func(b *testing.B) {
		for b.Loop() {
			_, _ = binary.Append(buf[:lengthBytes], binary.LittleEndian, values)
		}
	})
	b.Run("decode/canon", func(b *testing.B) {
		for b.Loop() {
			plan.Take(buf, unsafe.Pointer(&values))
		}
	})
	b.Run("decode/binary", func(b *testing.B) {
		for b.Loop() {
			_, _ = binary.Decode(buf[lengthBytes:], binary.LittleEndian, make([]reference, 16))
		}
	})
}
