package node

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/internal/bootstrap"
	"github.com/synodkit/synod/stm"
)

func guarded(c *settings) {
	forking(c)
	c.Engine.Forks.GuardSync = true
}

// Until its configured peer answers, a node selects only K = 3 blocks more than a majority has built on.
func TestSyncGuardLetsPassWhatAMajorityHasBuiltOn(t *testing.T) {
	runRig(t, func(r *rig) {
		for _, options := range [][]option{{guarded}, {guarded, handingOver}} {
			g := r.open(append(options, dialling("absent"))...).forkSync.guard
			g.syncing.Store(r.ctx, &guardState{stake: epochOf(0, 1, 2, 3)})
			for _, c := range []struct {
				authors []byte
				height  chain.BlockNo
			}{
				{[]byte{0, 0}, 2},
				{[]byte{0, 0, 0, 0, 0, 0}, 3},
				{[]byte{0, 1, 0, 1, 0, 1}, 3},
				{[]byte{0, 1, 2, 2, 2, 2}, 4},
				{[]byte{0, 0, 1, 2, 2, 2}, 5},
				{[]byte{0, 0, 0, 0, 1, 2}, 6},
			} {
				headers := r.fragmentOf(r.genesis.Tip())
				for i, author := range c.authors {
					var err error
					headers, err = headers.Append(blockAfter(headers.Tip(), chain.Slot(i+1), "", author).Header)
					r.NoError(err)
				}
				all := []Candidate{{Peer: "peer", Headers: headers}, {Peer: "empty", Headers: r.fragmentOf(r.genesis.Tip())}}
				allowed := rigQuery(r, func(tx *stm.Tx) []Candidate { return g.limit(tx, all) })
				r.Len(allowed, 1)
				r.Equal(c.height, allowed[0].Headers.Tip().BlockNo, "authors %d", c.authors)
			}
		}
	})
}

func TestSyncGuardGivesUpOnBlocksThatDoNotArrive(t *testing.T) {
	runRig(t, func(r *rig) {
		source := r.open(forking)
		r.grow(source, blockAfter(r.genesis.Tip(), 1, "", 0))
		n := r.open(guarded, dialling("peer"))
		r.followChainOf(n, source, "peer")
		r.sleep(time.Second)
		took := r.timed(func() { r.NoError(r.within(2*guardGiveUpAfter, n.forkSync.guard.catchUp)) })
		r.Equal(bootstrap.Tick+guardGiveUpAfter, took, "the first tick notes the tip")
	})
}

func TestSyncEndsAtAFreshTipWithoutWaitingForAPublicPeer(t *testing.T) {
	runRig(t, func(r *rig) {
		ends := func(slot chain.Slot) bool {
			source := r.open(forking)
			n := r.open(guarded, dialling("configured"))
			tip := blockAfter(r.genesis.Tip(), slot, "", 0)
			r.grow(source, tip)
			r.grow(n, tip)
			r.followChainOf(n, source, "configured")
			r.sleep(time.Second)
			r.followChainOf(n, source, "public")
			return rigQuery(r, func(tx *stm.Tx) bool {
				all := n.forkSync.allCandidates(tx)
				tx.Check(len(all) == 2 && !all[1].Idle)
				return n.forkSync.guard.step(tx, guardState{}) == nil
			})
		}
		r.True(ends(presentSlot))
		r.False(ends(presentSlot - guardStaleSlots))
	})
}
