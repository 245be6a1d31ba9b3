package node

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// checkForced finds a node that has missed a forced change of voters. No certificate leads across such a
// change, and the node compares only the first K blocks of the peers' branch with its own, so it may
// keep its own for ever. It must not simply follow a longer branch: while the chain waits for finality,
// any minority could build one with a forced change of its own.
func (d *diagnoser) checkForced(tx *stm.Tx, now diagnosis) health.Condition {
	peers := d.surveyor.latest.Get(tx)
	final := now.progress.BlockNo
	// Only a finality gadget on a chain with forks can have its voters changed by force.
	canBeForced := d.cfg.extensions.ForcedChange != nil && d.cfg.Engine.Forks != nil && d.cfg.Engine.ExternalFinality
	if !canBeForced || !now.stalled {
		return health.Condition{}
	}
	elsewhere := d.finalOnOtherBranches(tx, peers.answers, final)
	behindInTwoSurveys := peers.earlier > final
	// Nothing proves an answer, and the remedy discards blocks, so a minority's word is not enough.
	mostAreElsewhere := 2*sumVotes(elsewhere) > sumVotes(peers.answers)
	if !behindInTwoSurveys || !mostAreElsewhere {
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.Forked,
		Cause: fmt.Sprintf("%d of %d peers have finalized another branch after block %d and have sent no certificate for it, "+
			"as after a forced change of voters", len(elsewhere), len(peers.answers), final),
		Remedy: fmt.Sprintf("if you trust them, stop the node, discard its own branch with store rollback --height %d "+
			"(node.Rollback), and start it again", final),
	}
}

// finalOnOtherBranches returns the answers of the peers whose chains fork from the selected one, and
// that have finalized blocks above final.
func (d *diagnoser) finalOnOtherBranches(tx *stm.Tx, answers []peerProgress, final chain.BlockNo) (found []peerProgress) {
	own := d.view.fragment(tx)
	for _, c := range d.follower.forkSync.allCandidates(tx) {
		shared, meets := c.Headers.Intersect(own)
		// If one chain is a prefix of the other, there is no branch to discard.
		forks := meets && shared != own.Tip().Point && shared != c.Headers.Tip().Point
		if !forks {
			continue
		}
		for _, a := range answers {
			// A conflict lies at or below our final block, so a rollback to that block would not end it.
			if a.peer == c.Peer && a.progress > final && a.conflict == 0 {
				found = append(found, a)
			}
		}
	}
	return found
}
