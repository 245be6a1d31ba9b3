package stm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A wait that returns to the pool must not keep its Vars, or other waits, from being collected.
func TestAClearedWaitHoldsNoVar(t *testing.T) {
	a, b := NewVar(0), NewVar(0)
	w, other := newWait(), newWait()
	require.NoError(t, Do(t.Context(), func(tx *Tx) error {
		a.Get(tx)
		b.Get(tx)
		w.take(tx)
		other.take(tx)
		return nil
	}))
	require.Len(t, w.nodes, 2)
	require.True(t, w.register() && other.register())
	defer other.unregister()
	w.unregister()
	w.clear()
	for i := range w.nodes {
		n := &w.nodes[i]
		require.True(t, n.c == nil && n.on.Load() == nil && n.next == nil && n.prev == nil, "node %d", i)
	}
}
