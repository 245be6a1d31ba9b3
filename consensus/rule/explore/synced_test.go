package explore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// The process appends an entry, replaces it by an equal one once it is synced, and flags after the next sync.
func TestSyncedAfterRewritingEqualEntries(t *testing.T) {
	logs := map[*gadget]*rule.Log[int8]{}
	synced := func(tx *rule.Tx, g *gadget) bool { return logs[g].Synced(tx) == 1 }
	write := func(tx *rule.Tx, g *gadget) {
		logs[g].Truncate(tx, 0)
		logs[g].Append(tx, 7)
	}
	model := func(rules ...rule.Rule[*gadget]) rule.World[*gadget] {
		w := gadgets(rules...)
		w.Peers, w.Unsynced = []rule.Peer{0}, true
		w.Table.New = func(s *rule.Space) *gadget {
			g := &gadget{fired: rule.Volatile(s, "fired", uint8(0)), vars: [2]*rule.Var[int8]{rule.Volatile(s, "flag", int8(0))}}
			logs[g] = rule.NewLog[int8](s, "log")
			return g
		}
		return w
	}
	first, again := stage(0, 0, anyTime, write), stage(0, 1, synced, write)
	t.Run("it advances again", func(t *testing.T) {
		requireOutcome(t, errFlagged, model(first, again, stage(0, 2, synced, flag)))
	})
	t.Run("a contract sees it go back", func(t *testing.T) {
		monotonic := again.Ensures("monotonic", func(before, after *rule.Tx, g *gadget) bool {
			return logs[g].Synced(before) <= logs[g].Synced(after)
		})
		require.ErrorContains(t, explore.Run(model(first, monotonic)).Err, "ensures monotonic")
	})
}
