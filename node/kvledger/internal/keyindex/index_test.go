package keyindex

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

type mapStore map[string]string

func (m mapStore) Get(key string) string { return m[key] }

func (m mapStore) Set(key, value string) {
	m[key] = value
	if value == "" {
		delete(m, key)
	}
}

func TestIndexIsASortedSet(t *testing.T) {
	nodes, model, r := mapStore{}, map[string]bool{}, rand.New(rand.NewPCG(1, 2))
	x := Index{nodes, "p/"}
	check := func(from string) {
		got := []string{}
		for batch := x.Seek(from); len(batch) > 0; batch = x.Seek(got[len(got)-1] + "\x00") {
			got = append(got, batch...)
		}
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(key string) bool { return key < from })
		require.True(t, slices.Equal(want, got), "from %q: %d keys, want %d", from, len(got), len(want))
	}
	name := func(i int) string { return fmt.Sprintf("%04d", i) }
	for range 20 {
		for range 1000 {
			key := name(r.IntN(4000))
			x.Insert(key)
			model[key] = true
		}
		first := r.IntN(4000) - 500
		for i := range r.IntN(1500) { // empties whole branches
			x.Delete(name(first + i))
			delete(model, name(first+i))
		}
		check("")
		check(name(r.IntN(4000)))
	}
	require.True(t, x.load(x.load(rootID).items[0].child).branch, "the tree has three levels")
	for key := range model {
		x.Delete(key)
	}
	require.Empty(t, nodes)
}

// The nodes are part of the state, so running chains fork if they split at another size.
func TestNodeSplitsAtItsThirtyThirdKey(t *testing.T) {
	nodes := mapStore{}
	x := Index{nodes, "p/"}
	for i := range 32 {
		x.Insert(fmt.Sprint(i))
	}
	require.Len(t, nodes, 1)
	x.Insert("32")
	require.Len(t, nodes, 4, "a root, two leaves and the count of IDs")
}
