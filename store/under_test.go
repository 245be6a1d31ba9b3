package store_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/storetest"
)

func putKeys(tb testing.TB, st store.Store, keys ...string) {
	b := new(store.Batch)
	for _, key := range keys {
		b.Put([]byte(key), []byte("v"))
	}
	_, err := st.Apply(tb.Context(), b, store.Durable)
	require.NoError(tb, err)
}

func keysOf(tb testing.TB, st store.Store) (keys []string) {
	for e, err := range st.Scan(nil, nil) {
		require.NoError(tb, err)
		keys = append(keys, string(e.Key))
	}
	return keys
}

func TestUnderIsAStoreBetweenItsNeighbours(t *testing.T) {
	for prefix, neighbours := range map[string][]string{
		"": nil, "m/": {"m.", "m/", "m0"}, "m\xff": {"m", "m\xff", "n"}, "\xff\xff": {"\xff", "\xff\xff"},
		strings.Repeat("p", store.PrefixBytesMax): {"p", "q"},
	} {
		for _, c := range storetest.Checks() {
			t.Run(c.Name, func(t *testing.T) {
				c.Run(t.Context(), t, func(tb testing.TB) func() store.Store {
					parent := store.NewMemory()
					putKeys(tb, parent, neighbours...)
					tb.Cleanup(func() { require.Subset(tb, keysOf(tb, parent), neighbours, "the parent is open and whole") })
					return func() store.Store { return store.Under(parent, prefix) }
				})
			})
		}
	}
}

func TestUnderNests(t *testing.T) {
	parent := store.NewMemory()
	outer := store.Under(parent, "a/")
	putKeys(t, store.Under(outer, "b/"), "k")
	require.Equal(t, []string{"a/b/k"}, keysOf(t, parent))
	require.PanicsWithValue(t, `store: Under: the prefix "`+strings.Repeat("p", 255)+`" makes 257 bytes, limit is 256`,
		func() { store.Under(outer, strings.Repeat("p", 255)) })
}

func TestRestoreKeepsTheLongestKeyOfAPartAndMarksThePart(t *testing.T) {
	prefix, key := strings.Repeat("p", store.PrefixBytesMax), strings.Repeat("k", store.KeyBytesMax)
	original, restored := store.NewMemory(), store.NewMemory()
	putKeys(t, store.Under(original, prefix), key)
	var checkpoint bytes.Buffer
	_, err := store.WriteCheckpoint(t.Context(), &checkpoint, original)
	require.NoError(t, err)
	_, err = store.Restore(t.Context(), restored, &checkpoint)
	require.NoError(t, err)

	part := store.Under(restored, prefix)
	require.Equal(t, []string{key}, keysOf(t, part))
	require.ErrorIs(t, store.CheckRestored(part), store.ErrRestored)
	require.ErrorContains(t, store.AcceptRestored(t.Context(), part), "given to Under")
	require.NoError(t, store.AcceptRestored(t.Context(), restored))
	require.NoError(t, store.CheckRestored(part))
}
