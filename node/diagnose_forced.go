package node

import (
	"fmt"

	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// checkForced finds a node that has missed a forced change of voters. No certificate leads across such a
// change, and the node compares only the first K blocks of the peers' branch with its own, so it may
// keep its own for ever. It must not simply follow a longer branch: while the chain waits for finality,
// any minority could build one with a forced change of its own.
func (d *diagnoser) checkForced(tx *stm.Tx, now diagnosis) health.Condition {
	peers, final := d.surveyor.latest.Get(tx), now.progress.BlockNo
	if d.cfg.extensions.ForcedChange == nil || d.cfg.Engine.Forks == nil || !d.cfg.Engine.ExternalFinality || now.still < d.cfg.stallAfter() {
		return health.Condition{}
	}
	own := d.view.fragment(tx)
	var elsewhere []peerProgress
	for _, c := range d.follower.forkSync.allCandidates(tx) {
		shared, ok := c.Headers.Intersect(own)
		if !ok || shared == own.Tip().Point || shared == c.Headers.Tip().Point {
			continue
		}
		for _, a := range peers.answers {
			if a.peer == c.Peer && a.progress > final && a.conflict == 0 {
				elsewhere = append(elsewhere, a)
			}
		}
	}
	if peers.earlier <= final || 2*sumVotes(elsewhere) <= sumVotes(peers.answers) {
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.Forked,
		Cause: fmt.Sprintf("%d of %d peers have finalized another branch after block %d and have sent no certificate for it, as after a forced change of voters",
			len(elsewhere), len(peers.answers), final),
		Remedy: fmt.Sprintf("if you trust them, stop the node, discard its own branch with store rollback --height %d (node.Rollback), and start it again", final),
	}
}
