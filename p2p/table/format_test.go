package table_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/table"
)

func TestFrameIsAppendedAndScanned(t *testing.T) {
	b, size, err := table.Frames{}.Append([]byte{9}, &big{})
	require.NoError(t, err)
	require.Equal(t, []byte{9, 0, 0, 0, 8, 7, 1, 2, 3, 4, 5, 6, 7}, b)
	require.Equal(t, 8, size)
	for n, want := range map[int]table.Head{
		3: {Tag: -1, Need: 4},
		4: {Tag: -1, Size: 8, Body: 5, End: 12, Need: 5},
		5: {Tag: 7, Size: 8, Body: 5, End: 12, Need: 5},
	} {
		head, err := table.Frames{}.Scan(b[1 : 1+n])
		require.NoError(t, err)
		require.Equal(t, want, head)
	}
	_, _, err = table.Frames{}.Append(nil, &unencodable{})
	require.ErrorIs(t, err, errNoEmptyForm)
}

func TestFirstListReadsTheClaimedLength(t *testing.T) {
	for body, want := range map[string]int{
		"":                         -1,
		"\x81":                     -1,
		"\xa1\x83":                 -1, // a map
		"\x81\x43":                 -1, // bytes
		"\x82\x80":                 0,
		"\x82\x97":                 23,
		"\x82\x98\xc8":             200,
		"\x82\x99\x01\x02":         258,
		"\x82\x98":                 math.MaxInt,
		"\x82\x99\x01":             math.MaxInt,
		"\x82\x9a\x00\x00\x00\x01": math.MaxInt,
		"\x82\x9f\x00\x00":         math.MaxInt,
	} {
		require.Equal(t, want, table.FirstList([]byte(body)), "%x", body)
	}
}
