package tendermint

import (
	"testing"

	"github.com/synodkit/synod/consensus/host"
)

func TestForgottenVoteStopsTheValidator(t *testing.T) {
	for name, proof := range map[string][]byte{
		"at this height":   rigMessages(Prevote, 1, 0, nil, rigSelf)[0],
		"at a later one":   rigMessages(Precommit, 5, 2, nil, rigSelf)[0],
		"in a certificate": rigDecision(1, rigBlock(1), 0, 1, rigSelf),
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.start()
				r.receive(proof)
				r.ErrorIs(r.ended(), host.ErrDataLost)
				r.ErrorContains(r.ended(), "VoteFrom")
				for _, r.config.VoteFrom = range []uint64{0, 1} {
					r.start()
					r.ErrorIs(r.ended(), host.ErrDataLost)
				}

				r.config.VoteFrom = 6
				r.start()
				r.receive(proof)
				r.config.VoteFrom = 0
				r.start()
				r.advance(4)
				r.False(r.votes())
				r.advance(5)
				r.True(r.votes())
				r.Empty(r.blamed)
			})
		})
	}
}

func TestKnownAndForgedVotesAreNoLoss(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.True(r.votes())
		own := r.own()
		r.start()
		r.receive(own...)
		for h := range Height(3) {
			forged := rigMessages(Precommit, h+1, 0, nil, rigSelf)[0]
			forged[headBytes-1]++
			r.blamed = nil
			r.receive(forged)
			r.NotEmpty(r.blamed)
		}
		r.NoError(r.ended())
	})
}

func TestRequireState(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.RequireState = true
		for range 2 {
			r.start()
			r.ErrorIs(r.ended(), host.ErrDataLost)
		}
		for _, r.config.VoteFrom = range []uint64{3, 0} {
			r.start()
			r.NoError(r.ended())
			r.False(r.votes())
		}
	})
}
