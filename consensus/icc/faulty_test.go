package icc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// inspecting returns a stand-in for a rule, which only shows its state to the test.
func inspecting(r rule.Rule[*state], look func(*rule.Tx, *state)) rule.Rule[*state] {
	return rule.Upon(r.Name(), func(tx *rule.Tx, s *state) bool {
		look(tx, s)
		return false
	}, func(*rule.Tx, *state) {})
}

func TestEarlyRankIsNotExecuted(t *testing.T) {
	var candidates int
	runNotary(t, 10, func(n *notary) {
		n.propose(n.child(block{}, 2, "early"))
		require.Zero(t, candidates)
		n.Wait(time.Minute)
		require.Equal(t, 1, candidates)
	}, inspecting(ruleNotary(), func(tx *rule.Tx, s *state) { candidates = len(s.candidates.Get(tx)) }))
}

// Eighty members accuse each of the first 54 dealers of 160, who are a third of the weight.
func TestComplaintsCannotInflateATranscript(t *testing.T) {
	const members, accused, accusers = 160, 54, 80
	var dealings []threshold.Sharing
	var complete bool
	ignore := func(*rule.Tx, *state) {}
	runNotary(t, members, func(n *notary) {
		for dealer := 1; dealer <= accused+5; dealer++ {
			var open []uint16
			for accuser := 1; accuser <= accusers && dealer <= accused; accuser++ {
				open = append(open, uint16(accuser))
				n.Receive("peer", ruletest.Fact(complaintPool, accuser, setupSlot(dealer), struct{}{}))
			}
			complete = dealer == accused+5
			n.Receive("peer", ruletest.Fact(dealingPool, dealer, setupSlot(len(open)), n.dealingOf(dealer, open...)))
		}
		parts, err := n.holder(n.epoch(0)).Parts(n.sum(dealings...))
		require.NoError(t, err)
		require.Len(t, parts, accused)
		open := 0
		for _, p := range parts {
			open += len(p.Open)
		}
		require.LessOrEqual(t, open, openSharesMax)
	}, inspecting(ruleDeal(), ignore), inspecting(ruleOffer(), func(tx *rule.Tx, s *state) {
		if s.dealings.WeightAny(tx, 0) > 0 && complete {
			dealings = s.undisputed(tx)
		}
	}))
}
