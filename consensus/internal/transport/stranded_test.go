package transport

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

// pruningFake says that it has decided up to height 100, and has pruned the first half.
type pruningFake struct{ *fake }

func (pruningFake) Heights(*stm.Tx) (first, last uint64) { return 51, 100 }

// Nodes 0 to 3 are the members. The others stand at height 0, unless they are pruning.
func TestStrandedTakesAThirdOfTheMembersOrAllOtherPeers(t *testing.T) {
	for name, c := range map[string]struct {
		peers, pruning []int // of node 0
		stranded       bool
	}{
		"two members":                 {peers: []int{1, 2, 3}, pruning: []int{1, 2}, stranded: true},
		"one member":                  {peers: []int{1, 2, 3}, pruning: []int{1}},
		"strangers beside a member":   {peers: []int{1, 4, 5}, pruning: []int{4, 5}},
		"only strangers":              {peers: []int{4, 5}, pruning: []int{4, 5}, stranded: true},
		"one stranger beside another": {peers: []int{4, 5}, pruning: []int{4}},
	} {
		t.Run(name, func(t *testing.T) {
			height := stm.NewVar(uint64(0))
			p := plan{
				nodes: 6, members: 4,
				linked: func(i, j int) bool { return i == 0 && slices.Contains(c.peers, j) },
				tamper: func(i int, f *fake) {
					if slices.Contains(c.pruning, i) {
						f.config.Gossip = pruningFake{f}
					}
					if i == 0 {
						f.config.Stranded = height.Set
					}
				},
			}
			simulate(t, p, func(w *world) {
				require.Zero(t, height.Load(w.ctx), "a peer with the decision may yet connect")
				w.sleep(strandedAfter + 2*repairMax)
				stranded := height.Load(w.ctx)
				w.nodes[0].decisions.Store(w.ctx, 100) // as by a checkpoint
				w.sleep(time.Second)
				require.Zero(t, height.Load(w.ctx))
				require.Equal(t, c.stranded, stranded == 1)
			})
		})
	}
}

func TestSlowReplicaWithTheDecisionAtHandIsNotStranded(t *testing.T) {
	height := stm.NewVar(uint64(0))
	p := plan{nodes: 4, tamper: func(i int, f *fake) {
		switch i {
		case 0:
			f.config.Stranded = height.Set
		case 1, 2:
			f.config.Gossip = pruningFake{f}
		}
	}}
	simulate(t, p, func(w *world) {
		w.nodes[0].stalled.Store(w.ctx, true)
		w.nodes[3].decisions.Store(w.ctx, 100) // it keeps all
		w.sleep(strandedAfter + 2*repairMax)
		require.Zero(t, height.Load(w.ctx))
	})
}
