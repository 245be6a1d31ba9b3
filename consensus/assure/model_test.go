package assure_test

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

func TestEveryGuardAndCellIsJudged(t *testing.T) {
	var out strings.Builder
	require.NoError(t, assure.Of(voting("xy!")).Rules(t.Context(), &out, host.CheckOptions{}), &out)
	require.Contains(t, out.String(), "7 conjuncts: 6 killed by a broken promise, 0 redundant in these bounds, 1 listed")
	require.Regexp(t, "forget votes: .* after it has forgotten", out.String())
	require.Contains(t, out.String(), "forget proposals: p3: says <1D> after it has forgotten <1d>")
	require.Regexp(t, `vote +valid +killed.*invalid decision.*<1!>`, out.String())
}

func TestGapsFail(t *testing.T) {
	type spec = host.Spec[*voter]
	for want, change := range map[string]func(*spec){
		`rule "propose" never fires`:    func(s *spec) { s.Models = s.Models[:1] },
		"no model has crashes":          func(s *spec) { s.Models = s.Models[:1] },
		"the goal is never reached":     func(s *spec) { s.Models[0].Omit = []string{"vote"} },
		"if a crash loses votes":        func(s *spec) { s.Models = s.Models[1:] },
		"EOF":                           func(s *spec) { s.Invariant = func(*rule.Tx, []*voter) error { return io.EOF } },
		"none of its 0 models":          func(s *spec) { s.Models = nil },
		"17 Members, want 1 to 16":      func(s *spec) { s.Models[0].Members = 17 },
		"its Faulty are [p4]":           func(s *spec) { s.Models[0].Faulty = []rule.Peer{4} },
		`it omits "veto"`:               func(s *spec) { s.Models[0].Omit = []string{"veto"} },
		"the protocol is a host.Family": func(s *spec) { s.Protocol = host.Family[int]{} },
	} {
		s := voting("xy")
		s.Models = s.Models[:2]
		change(&s)
		require.ErrorContains(t, assure.Of(s).Rules(t.Context(), io.Discard, host.CheckOptions{}), want)
	}
}

func TestWalkedModelsOfOneNameKeepTheirSteps(t *testing.T) {
	s := voting("xy")
	m := host.Model[*voter]{Name: "walk", Members: 4, Steps: 30, Goal: func(*rule.Tx, []*voter) bool { return true }}
	s.Models = []host.Model[*voter]{m, m}
	s.Models[1].Steps = 1
	var out strings.Builder
	require.Error(t, assure.Of(s).Rules(t.Context(), &out, host.CheckOptions{}), "so few steps leave gaps")
	require.Regexp(t, "(?m)^30 random steps.*\n1 random steps", out.String())
}

// A member votes, restarts and gets the other proposal.
func TestScriptShowsABugWithoutItsGuard(t *testing.T) {
	spec := voting("xy")
	decided := func(tx *rule.Tx, ms []*assure.Member[*voter]) bool { return ms[0].Decided(tx) == 1 }
	play := func(without string) error {
		s, err := assure.NewScript(spec, host.Model[*voter]{Members: 4, Faulty: []rule.Peer{3}, Crashes: 1, SlowHost: true}, without)
		require.NoError(t, err)
		require.ErrorContains(t, s.Step("p0 decide"), "p2 validate <1y>", "it lists the possible steps")
		for _, p := range []string{"p0", "p1"} {
			require.ErrorIs(t, s.Reach(decided), assure.ErrNoStep)
			require.NoError(t, s.Step(p+" validate", "<1x>"))
			require.NoError(t, s.Step("move answer "+p))
		}
		require.ErrorIs(t, s.Reach(decided, 1, 2), assure.ErrNoStep)
		require.NoError(t, s.Reach(decided, 0))
		require.True(t, decided(s.Members()))
		require.NoError(t, s.Step("p1 CRASH"))
		require.NoError(t, s.Step("p1 validate", "<1y>"))
		return s.Step("move answer p1")
	}
	require.NoError(t, play(""))
	var v *explore.Violation
	require.ErrorAs(t, play("vote/once"), &v)
	require.Len(t, v.Story, 8)
	require.ErrorIs(t, assure.Explore(spec, spec.Models[0], "veto/once").Err, assure.ErrSpec)
}

// Each member decides its own body in the slot of its number, at height 1.
func TestTicksAndBatches(t *testing.T) {
	rules := []rule.Rule[rule.Peer]{
		rule.On("build", func(tx *rule.Tx, self rule.Peer, m host.Tick) bool {
			return tx.Given("own slot", m.Slot == uint64(self)+1)
		},
			func(tx *rule.Tx, _ rule.Peer, m host.Tick) { tx.Send(rule.Host, host.Build{Token: m.Slot, Height: 9}) }),
		rule.On("decide", func(*rule.Tx, rule.Peer, host.Built) bool { return true }, func(tx *rule.Tx, _ rule.Peer, m host.Built) {
			tx.Send(rule.Host, host.Decide{Height: 1, Bodies: []chain.Hash{m.Body, m.Body}})
		}),
	}
	spec := host.Spec[rule.Peer]{Protocol: host.Family[rule.Peer]{Traits: host.Traits{Ticks: true, Merges: true},
		Table: func(host.Epoch) rule.Table[rule.Peer] {
			return rule.Table[rule.Peer]{New: (*rule.Space).Self, Rules: rules}
		}}}
	require.NoError(t, assure.Explore(spec, host.Model[rule.Peer]{Members: 2, Rounds: 1}, "").Err)
	require.ErrorContains(t, assure.Explore(spec, host.Model[rule.Peer]{Members: 2, Rounds: 2}, "").Err, "p1 decides 1:[<2b> <2b>]")
}
