package tendermint

import (
	"math"
	"testing"
)

// Finding the proposer of a round takes a step for each round before it.
func TestALateProposalBeyondTheWindowCostsNothing(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.advance(6)
		r.verified = 0
		for _, round := range []Round{math.MaxInt32, 17} {
			r.receive(rigMessages(Proposal, 6, round, rigBlock(6), 1)...)
			r.Zero(r.verified, "round %d", round)
		}
		r.receive(rigMessages(Proposal, 6, 16, rigBlock(6), 1)...)
		r.Equal(1, r.verified)
		r.Empty(r.blamed)
	})
}
