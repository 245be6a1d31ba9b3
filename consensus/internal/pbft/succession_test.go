package pbft

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

func weighted(t *testing.T, weights string) *consensus.Set {
	var members []consensus.Member
	for i, w := range weights {
		members = append(members, consensus.Member{ID: consensus.ID(fmt.Sprint(i)), Weight: consensus.Weight(w - '0')})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	return set
}

func decisionBy(leader rule.Peer, decisions byte, blacklist ...rule.Peer) Value {
	return Value{Leader: leader, Rotation: (&succession{turnLength: 3}).encode(turn{decisions: decisions, blacklist: blacklist})}
}

func TestBlacklist(t *testing.T) {
	for name, c := range map[string]struct {
		weights string
		last    Value
		round   uint64
		want    Value
	}{
		"the first decision":           {"1111", Value{}, 0, decisionBy(0, 1)},
		"within a turn":                {"1111", decisionBy(1, 2, 2), 0, decisionBy(1, 3, 2)},
		"a turn is skipped":            {"1111", decisionBy(1, 3, 2), 0, decisionBy(3, 1, 2)},
		"two leaders fail":             {"1111111111", decisionBy(0, 3), 2, decisionBy(3, 1, 1, 2)},
		"the oldest entry makes room":  {"1111", decisionBy(2, 1, 1), 1, decisionBy(3, 1, 2)},
		"the new leader is not listed": {"1111", decisionBy(0, 1), 4, decisionBy(0, 1, 3)},
		"a third is too heavy":         {"21111", decisionBy(0, 1), 1, decisionBy(1, 1)},
		"one member":                   {"1", decisionBy(0, 3), 2, decisionBy(0, 1)},
		"the last round":               {"1111", decisionBy(0, 1), math.MaxUint64, decisionBy(3, 1, 2)},
	} {
		s := rotating().successionOf(host.Epoch{Members: weighted(t, c.weights)})
		got := s.value(s.current(c.last, host.View{Round: c.round}), chain.Hash{}, 0, Nobody)
		require.Equal(t, c.want, got, name)
	}
}

func rotating() *Protocol { return New(Names{}, turnsOf{length: 3}, true) }

func TestOneMemberIsRedeemedPerTurn(t *testing.T) {
	s := rotating().successionOf(host.Epoch{Members: weighted(t, "1111111")})
	allows := func(last Value, round uint64, v Value) bool {
		v.Round = round
		return s.allows(s.current(last, host.View{Round: round}), v)
	}
	for _, v := range []Value{decisionBy(1, 1, 4, 5), decisionBy(1, 1, 5), decisionBy(1, 1, 4)} {
		require.True(t, allows(decisionBy(0, 3, 4, 5), 0, v))
	}
	require.False(t, allows(decisionBy(0, 3, 4, 5), 0, decisionBy(1, 1)))
	require.False(t, allows(decisionBy(0, 1, 4, 5), 0, decisionBy(0, 2, 4)))
	require.False(t, allows(decisionBy(0, 3, 4, 5), 1, decisionBy(2, 1, 1)))
}

func TestTurnOutlastsTheEpoch(t *testing.T) {
	p, before := rotating(), weighted(t, "1111111")
	last := p.successionOf(host.Epoch{Members: before}).value(turn{3, 1, []rule.Peer{0, 4}, true}, chain.Hash{1}, 0, Nobody)
	after := func(members ...consensus.Member) turn {
		set, err := consensus.NewSet(members...)
		require.NoError(t, err)
		e := host.Epoch{First: 5, Applied: 4, Members: set, Rotation: set.Rotation(), Handover: p.proofs.Append(nil, Vote{1, last})}
		return p.successionOf(e).current(Value{}, host.View{Height: 5})
	}
	require.Equal(t, turn{2, 2, []rule.Peer{3}, true}, after(before.Members()[1:]...), "the members are renumbered")
	require.Equal(t, turn{3, 2, []rule.Peer{4}, true}, after(weighted(t, "9111111").Members()...), "one has become too heavy")
	require.Equal(t, turn{0, 1, nil, true}, after(before.At(6)), "the leader has left")
}

func TestMajoritiesFollowOneLeaderWhileTheySwitch(t *testing.T) {
	for _, byzantine := range []bool{false, true} {
		s, differ := New(Names{}, turnsOf{}, byzantine).successionOf(host.Epoch{Members: weighted(t, "1199")}), false
		for round := range uint64(20) {
			at := host.View{Height: 1, Round: round}
			differ = differ || s.turnAt(Value{}, at, false).leader != s.turnAt(Value{}, at, true).leader
		}
		require.Equal(t, byzantine, differ)
	}
}

func TestVersionsOfValues(t *testing.T) {
	p, e := rotating(), host.Epoch{First: 1, Members: weighted(t, "1111")}
	s := p.successionOf(e)
	old, current := s.value(turn{decisions: 2}, chain.Hash{1}, 0, Nobody), s.value(turn{decisions: 2, lasting: true}, chain.Hash{1}, 0, Nobody)
	check := func(version uint32, lasting bool, round uint64, v Value) error {
		e.Version, e.LastProof = version, string(p.proofs.Append(nil, Vote{1, s.value(turn{decisions: 1, lasting: lasting}, chain.Hash{}, 0, Nobody)}))
		return p.checkProposal(e, rule.Fact[host.View, Value]{Author: rule.Peer(round), Slot: host.View{Height: 2, Round: round}, Value: v})
	}
	require.NoError(t, check(1, false, 0, current))
	require.NoError(t, check(1, false, 1, old), "it may have been decided")
	require.ErrorContains(t, check(0, false, 0, current), "version 1", "one leader cannot switch the network")
	for version := range uint32(2) {
		require.ErrorContains(t, check(version, true, 0, old), "does not follow", "nor switch it back")
	}
}
