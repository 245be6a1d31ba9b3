package grandpa

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

// said returns a message of each of the voters, given by digits, for each block.
func said(round uint64, voters string, blocks ...string) (all []message) {
	for _, voter := range voters {
		for _, name := range blocks {
			all = append(all, message{Author: rule.Peer(voter - '0'), Slot: round, Value: block(name)})
		}
	}
	return all
}

// inputs is all that the three other voters send to voter 0.
type inputs struct {
	prevotes, precommits, hints, suggestions []message
	produced                                 bool // its producer may make the block "a"
}

var errReached = errors.New("reached")

// model returns the gadget with these inputs. Its invariant fails in a given state.
func (in inputs) model(reached func(*rule.Tx, *state) bool) (host.Spec[*state], host.Model[*state]) {
	produce := rule.Upon("produce",
		func(tx *rule.Tx, _ []*state) bool { return tx.Given("produced", in.produced) },
		func(tx *rule.Tx, _ []*state) {
			tx.Inject(rule.Host, 0, host.Selected{First: 1, Bodies: []chain.Hash{block("a").Path.last()}})
		})
	spec := host.Spec[*state]{
		Protocol: newProtocol(false).family(),
		FaultyFacts: func(host.Epoch, host.Model[*state]) []rule.FaultyFacts {
			return []rule.FaultyFacts{
				rule.MaySay("prevote", in.prevotes...), rule.MaySay("precommit", in.precommits...),
				rule.MaySay("hint", in.hints...), rule.MaySay("suggestion", in.suggestions...),
			}
		},
		Invariant: func(tx *rule.Tx, voters []*state) error {
			if reached(tx, voters[0]) {
				return errReached
			}
			return nil
		},
	}
	return spec, host.Model[*state]{
		Members: 4, Faulty: []rule.Peer{1, 2, 3}, Crashes: 1, Moves: []rule.Rule[[]*state]{produce},
		Goal: func(*rule.Tx, []*state) bool { return true },
	}
}

// reaches reports whether some order of the inputs and a crash brings the gadget's rules into a state.
func (in inputs) reaches(t *testing.T, without string, reached func(*rule.Tx, *state) bool) bool {
	spec, model := in.model(reached)
	r := assure.Explore(spec, model, without)
	if r.Err != nil {
		require.ErrorIs(t, r.Err, errReached)
	}
	return r.Err != nil
}

func prevotesFor(round uint64, name string) func(*rule.Tx, *state) bool {
	return func(tx *rule.Tx, s *state) bool { return s.prevotes.Has(tx, 0, round, block(name)) }
}

// Voter 3 can finalize x elsewhere in round 1, and then drags the ghost of round 2 below it.
func TestNoPrecommitBelowTheEstimate(t *testing.T) {
	in := inputs{
		prevotes:   slices.Concat(said(1, "123", "x"), said(2, "1", "x"), said(2, "3", "-")),
		precommits: slices.Concat(said(1, "12", "x"), said(1, "3", "-")),
	}
	abandons := func(tx *rule.Tx, s *state) bool { return s.precommits.Has(tx, 0, 2, block("-")) }
	require.False(t, in.reaches(t, "", abandons))
	require.True(t, in.reaches(t, "Precommit/extends the estimate", abandons))
	require.True(t, in.reaches(t, "Precommit/previous round completable", abandons))
}

func TestCatchUpTakesOverTheEstimate(t *testing.T) {
	in := inputs{prevotes: said(9, "123", "xy"), precommits: slices.Concat(said(9, "12", "xy"), said(9, "3", "-"))}
	require.True(t, in.reaches(t, "", prevotesFor(10, "xy")))
	require.False(t, in.reaches(t, "", prevotesFor(10, "-")))
	in.prevotes = nil
	skips := func(tx *rule.Tx, s *state) bool { return s.round.Get(tx) > 1 }
	require.False(t, in.reaches(t, "", skips))
	require.True(t, in.reaches(t, "CatchUp/completable", skips))
}

// The voter's own precommit ends round 2, so that it forgets round 1, and finalizes x. Only then can it place
// the last precommit of round 1. If it finalized y by that round, its host would wait for the signatures for ever.
func TestNoDecisionCitesForgottenPrecommits(t *testing.T) {
	e, err := assure.Epoch(Protocol(), 4, 0)
	require.NoError(t, err)
	afterX := message{Author: 3, Slot: 1, Value: branch{1, block("xy").Path[hashBytes:]}}
	var rounds []uint64
	require.NoError(t, tabletest.Run(newProtocol(false).table(e), 0, func(m *tabletest.Member[*state]) {
		receive := func(pool string, messages []message) {
			for _, f := range messages {
				m.Receive(f.Author, tabletest.Fact(pool, f.Author, f.Slot, f.Value))
			}
			m.Wait(time.Minute)
		}
		m.Receive(rule.Host, host.Applied{Restored: true})
		receive("prevote", said(1, "123", "-"))
		receive("precommit", append(said(1, "12", "xy"), afterX))
		receive("precommit", said(2, "12", "xy"))
		receive("prevote", said(2, "123", "xy"))
		for _, sent := range m.Sent(rule.Host) {
			if d, ok := sent.(host.Decide); ok {
				rounds = append(rounds, roundOf(d))
			}
		}
	}))
	require.Equal(t, []uint64{2, 2}, rounds)
}

func TestHintCountsOnlyUpToTheGhost(t *testing.T) {
	for hint, followed := range map[string]bool{"x": true, "xy": true, "xyz": false, "z": false} {
		in := inputs{prevotes: said(2, "123", "xy"), precommits: said(2, "123", "-"), hints: said(3, "3", hint)}
		require.Equal(t, followed, in.reaches(t, "", prevotesFor(3, hint)), hint)
	}
}

func TestSuggestionCountsOnlyInADeadlock(t *testing.T) {
	follows := func(round uint64, name string, produced bool) bool {
		in := inputs{precommits: said(round-1, "123", "-"), suggestions: said(round, "2", name), produced: produced}
		return in.reaches(t, "", prevotesFor(round, name))
	}
	require.False(t, follows(2, "xy", true))
	require.True(t, follows(6, "xy", true))
	require.False(t, follows(6, "xy", false), "rounds without a block are no deadlock")
	require.False(t, follows(6, "!y", true))
}

// The verdict on the valid suggestion of round 6 arrives while the invalid one of round 7 is checked.
func TestLateVerdictAdoptsNothing(t *testing.T) {
	in := inputs{
		precommits:  slices.Concat(said(5, "123", "-"), said(6, "123", "-")),
		suggestions: slices.Concat(said(6, "2", "x"), said(7, "3", "!")),
		produced:    true,
	}
	spec, model := in.model(prevotesFor(7, "!"))
	model.SlowHost = true
	for without, want := range map[string]error{"": nil, "Adopt/awaited": errReached} {
		script, err := assure.NewScript(spec, model, without)
		for _, step := range []string{"move produce", "p0 CatchUp 5", "p0 Validate", "p0 NextRound", "p0 Validate", "move answer p0 {Kind:validate"} {
			require.NoError(t, err, script)
			err = script.Step(step)
		}
		require.NoError(t, err, script)
		err = script.Reach(func(tx *rule.Tx, voters []*assure.Member[*state]) bool {
			return prevotesFor(7, "a")(tx, voters[0].State)
		})
		require.ErrorIs(t, err, want, script)
	}
}
