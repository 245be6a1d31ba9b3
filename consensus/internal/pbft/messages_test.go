package pbft

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// turnsOf is a policy with turns of a length.
type turnsOf struct {
	Policy
	length byte
}

func (p turnsOf) TurnLength() byte { return p.length }

// As TestBadViewDataMessage, TestBadNewViewMessage and TestValidateInFlight in SmartBFT.
func TestAdmission(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 1}, consensus.Member{ID: "c", Weight: 1})
	require.NoError(t, err)
	p, at := New(Names{}, turnsOf{}, true), host.View{Height: 2, Round: 1}
	e := host.Epoch{First: 1, Members: members, LastProof: string(p.proofs.Append(nil, Vote{1, Value{Leader: 1}}))}
	proposal := func(author rule.Peer, v Value) error {
		return p.checkProposal(e, rule.Fact[host.View, Value]{Author: author, Slot: at, Value: v})
	}
	report := func(slot host.View, v Vote) error {
		return checkReport(e, rule.Fact[host.View, Vote]{Slot: slot, Value: v})
	}

	require.NoError(t, proposal(2, Value{Round: 1, Leader: 2}))
	require.NoError(t, proposal(2, Value{Leader: 1}))
	require.NoError(t, report(at, Vote{}))
	require.NoError(t, report(at, Vote{Timestamp: 1}))
	for want, err := range map[string]error{
		"member 1 proposes in round 1":        proposal(1, Value{Leader: 1}),
		"names leader 0 for round 1":          proposal(2, Value{Round: 1}),
		"of round 4 occurs in round 1":        proposal(2, Value{Round: 4, Leader: 2}),
		"there are 3 members":                 proposal(2, Value{Leader: math.MaxUint32}),
		"does not follow":                     proposal(2, Value{Leader: 1, Rotation: "x"}),
		"13 bytes of rotation, limit is 12":   report(at, Vote{1, Value{Rotation: strings.Repeat("x", 13)}}),
		"round 1 has a vote with timestamp 2": report(at, Vote{Timestamp: 2}),
		"round 1 has a vote with timestamp 0": report(at, Vote{Value: Value{Leader: 1}}),
		"a report for round 0":                report(host.View{Height: 2}, Vote{}),
		"the height is 0":                     report(host.View{Round: 1}, Vote{}),
		"the epoch begins at 1":               checkComplaint(e, rule.Fact[host.View, struct{}]{}),
	} {
		require.ErrorContains(t, err, want)
	}
}
