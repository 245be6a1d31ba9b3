package cell

import (
	"hash/maphash"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTrieTellsKeysWithOneHashApart(t *testing.T) {
	seed := maphash.MakeSeed()
	hash := maphash.Comparable(seed, 1)
	var root *trie[int, int]
	root = root.put(&trie[int, int]{hash: hash, key: 2, value: 20}, 0).with(seed, 1, 10)
	v, _ := root.get(seed, 1)
	require.Equal(t, 10, v)
	root = root.without(seed, 1)
	_, found := root.get(seed, 1)
	require.False(t, found)
	require.Equal(t, 20, root.value)
}
