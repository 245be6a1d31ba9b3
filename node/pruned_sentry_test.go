package node

import (
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func TestOnlyMostTrustedPeersStrandASentry(t *testing.T) {
	type ids = []p2p.PeerID
	validators := ids{"v0", "v1", "v2", "v3"}
	runRig(t, func(r *rig) {
		for _, c := range []struct {
			name           string
			private, ahead ids
			stranded       bool
		}{
			{"most configured peers", validators[:1], ids{"a", "b"}, true},
			{"a minority of them", validators[:1], ids{"a"}, false},
			{"strangers", validators[:1], ids{"a", "s1", "s2", "s3", "s4"}, false},
			{"its own validator", validators[:1], ids{"v0"}, false},
			{"half of the weight is behind it", validators[:2], ids{"a", "b"}, true},
			{"a majority is behind it", validators[:3], ids{"a", "b"}, false},
		} {
			n := r.open(forking, dialling("a", "b", "c"), func(s *settings) { s.PrivatePeers = c.private })
			for member, peer := range c.private {
				r.prove(n, peer, uint64(member))
			}
			follows(n, append(ids{"a", "b", "c"}, c.private...)...)
			r.pruned(n, c.ahead...)
			r.Equal(c.stranded, rigQuery(r, n.pruning.strandedAsSentry), c.name)

			oldest := rigQuery(r, func(tx *stm.Tx) chain.BlockNo { return n.pruning.oldestFor(tx, "v0") })
			r.Zero(oldest, "%s: the validator shares no recent block, and may need old ones", c.name)
		}
	})
}

func TestSentryWithRecentBlocksOfAMajorityIsNotStranded(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking, dialling("a"), func(s *settings) { s.PrivatePeers = []p2p.PeerID{"v0"} })
		follows(n, "a", "v0")
		r.pruned(n, "a")
		for author := range byte(3) {
			r.True(rigQuery(r, n.pruning.strandedAsSentry), "%d of four validators have made its blocks", author)
			r.sleep(r.genesis.SlotLength)
			r.grow(n, blockAfter(rigQuery(r, n.view.Tip), r.genesis.SlotAt(env.Now(r.ctx)), "", author))
		}
		r.False(rigQuery(r, n.pruning.strandedAsSentry))
		r.sleep(10 * r.genesis.SlotLength)
		r.True(rigQuery(r, n.pruning.strandedAsSentry), "the blocks are old")
	})
}
