package stm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/seam/waitlist"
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
	w.done, w.list, w.conds = t.Context().Done(), new(waitlist.List), []condWaiter{{wait: w}}
	w.limited, w.watched, w.interrupted = true, true, true
	w.clear()
	require.True(t, w.done == nil && w.list == nil && len(w.conds) == 0 && w.conds[:1][0].wait == nil)
	require.False(t, w.limited || w.watched || w.interrupted, "the next wait would inherit it")
	for i := range w.nodes {
		n := &w.nodes[i]
		require.True(t, n.c == nil && n.on.Load() == nil && n.next == nil && n.prev == nil, "node %d", i)
	}
}
