package pbft

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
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

// The hashes of the two silent members' IDs begin with the same eight bytes.
func TestSilentMembersWithOneNameAreReplaced(t *testing.T) {
	const correct = 4
	silent := []consensus.Member{{ID: "ejbjbbgijfdghfdb", Weight: 7}, {ID: "llbpijlaiaolkeik", Weight: 1}}
	set, err := consensus.NewSet(append(weighted(t, "9999").Members(), silent...)...)
	require.NoError(t, err)
	s, last := rotating().successionOf(host.Epoch{Members: set, Rotation: set.Rotation(), Version: 1}), Value{}
	for height := range uint64(500) {
		at := host.View{Height: height + 1}
		for ; s.current(last, at).leader >= correct; at.Round++ {
			require.Less(t, at.Round, uint64(10), "height %d", at.Height)
		}
		last = s.value(s.current(last, at), chain.Hash{1}, at.Round, Nobody)
	}
}

// The first and the last member have one name. A turn that passed from one to the other would skip all between.
func TestMembersWithOneNameKeepTheirPlaces(t *testing.T) {
	var members []consensus.Member
	for _, id := range []consensus.ID{"ejbjbbgijfdghfdb", "f", "g", "h", "i", "j", "llbpijlaiaolkeik"} {
		members = append(members, consensus.Member{ID: id, Weight: 1})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	s, last := rotating().successionOf(host.Epoch{Members: set, Rotation: set.Rotation(), Version: 1}), Value{}
	decisions := make([]int, set.Len())
	for height := range uint64(42) {
		last = s.value(s.current(last, host.View{Height: height + 1}), chain.Hash{1}, 0, Nobody)
		decisions[last.Leader]++
	}
	assert.Equal(t, []int{6, 6, 6, 6, 6, 6, 6}, decisions)

	s, last = New(Names{}, turnsOf{}, true).successionOf(host.Epoch{Members: set, Version: 1}), Value{}
	var replacements []rule.Peer
	for height := range uint64(8) {
		last = s.value(s.current(last, host.View{Height: height + 1, Round: 1}), chain.Hash{1}, 1, Nobody)
		replacements = append(replacements, last.Leader)
	}
	assert.Equal(t, []rule.Peer{1, 2, 3, 4, 5, 6, 0, 1}, replacements, "a stable leader is deposed at each height")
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

// Timing its stake lets a member have the turn for any of three heights.
func TestMovingStakeAmongKeysWinsFewTurns(t *testing.T) {
	p := rotating()
	require.Less(t, ruletest.HopperShare(func(e host.Epoch) rule.Peer { return p.successionOf(e).byRotation(e.First, nil) }), 0.15)
}

func TestMovingStakeWinsNoTurnsInStrictEpochs(t *testing.T) {
	p := rotating()
	for _, weights := range []string{"1111", "1236"} {
		set := weighted(t, weights)
		e := host.Epoch{First: 9, Applied: 8, Members: set, Rotation: set.Rotation().Strict(), Version: 2, Strict: true}
		s := p.successionOf(e)
		last := s.value(turn{leader: 2, decisions: 1, lasting: true}, chain.Hash{1}, 0, Nobody)
		for i := range settlingHeights + 2 {
			last = s.value(s.current(last, host.View{Height: e.First + uint64(i)}), chain.Hash{1}, 0, Nobody)
			require.EqualValues(t, e.Rotation.After(min(i, settlingHeights-1)).Leader(), last.Leader, "height %d of the epoch", i)
		}
	}
}

// leadersOf returns who makes each block while nobody fails.
func leadersOf(set *consensus.Set, heights uint64) (all []rule.Peer) {
	s, last := rotating().successionOf(host.Epoch{Members: set, Rotation: set.Rotation(), Version: 1}), Value{}
	for height := range heights {
		last = s.value(s.current(last, host.View{Height: height + 1}), chain.Hash{1}, 0, Nobody)
		all = append(all, last.Leader)
	}
	return all
}

// With these weights, the period of the host's rotation is a multiple of a turn.
func TestTurnsFollowWeight(t *testing.T) {
	for _, weights := range []string{"12", "1224", "1236", "99981"} {
		set, shares := weighted(t, weights), make([]float64, len(weights))
		for _, leader := range leadersOf(set, 9000) {
			shares[leader] += 1.0 / 9000
		}
		for i, m := range set.Members() {
			require.InDelta(t, float64(m.Weight)/float64(set.Total()), shares[i], 0.01, weights)
		}
	}
}

func TestSimilarWeightsTakeTurnsEvenly(t *testing.T) {
	set, err := consensus.NewSet([]consensus.Member{{ID: "a", Weight: 1001}, {ID: "b", Weight: 1000}, {ID: "c", Weight: 1000}, {ID: "d", Weight: 1000}}...)
	require.NoError(t, err)
	for blocks := range slices.Chunk(leadersOf(set, 3000), 30) {
		for member := range rule.Peer(4) {
			require.InDelta(t, 7.5, len(blocks)-len(without(blocks, member)), 4.5, "%v", blocks)
		}
	}
}

func tableOf(p *Protocol, e host.Epoch) rule.Table[*State] {
	return Family(p, p.Rules(), func(_ *rule.Space, s *State) *State { return s }).Table(e)
}

// stable returns a protocol whose messages and rules are named after their fields.
func stable() *Protocol {
	var n Names
	for i, v := 0, reflect.ValueOf(&n).Elem(); i < v.NumField(); i++ {
		v.Field(i).SetString(strings.ToLower(v.Type().Field(i).Name) + "-x")
	}
	return New(n, turnsOf{}, true)
}

func TestReplacedLeaderDoesNotReturnInTheNextEpoch(t *testing.T) {
	p, e := stable(), host.Epoch{First: 5, Applied: 4, Members: weighted(t, "1111"), Version: 1}
	e.Handover = p.proofs.Append(nil, Vote{1, p.successionOf(e).value(turn{leader: 2, decisions: 1, lasting: true}, chain.Hash{1}, 0, Nobody)})
	for change, complaints := range map[string]int{"": 0, "3 1": 0, "4 1": 1} {
		e.Notes = map[string]string{changeNote: change}
		require.NoError(t, tabletest.Run(tableOf(p, e), 0, func(m *tabletest.Member[*State]) {
			m.Receive(rule.Host, host.Applied{Height: 4, Restored: true})
			require.Len(t, m.Sent(rule.All), complaints)
		}))
	}
}

func TestNewLeaderKeepsTheVoteThatItCastBeforeItSwitched(t *testing.T) {
	e := host.Epoch{First: 1, Members: weighted(t, "1111"), Version: 1}
	require.NoError(t, tabletest.Run(tableOf(stable(), e), 0, func(m *tabletest.Member[*State]) {
		m.Receive(rule.Host, host.Applied{Restored: true})
		m.Do(func(tx *rule.Tx, s *State) { s.prepares.Say(tx, s.Position(tx), Value{Body: chain.Hash{1}, Leader: 1}) })
		m.Receive(rule.Host, host.Built{Height: 1, Body: chain.Hash{2}})
		require.Len(t, m.Sent(rule.All), 1, "only the proposal")
	}))
}
