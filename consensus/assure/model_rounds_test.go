package assure_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/long"
)

type (
	validatorTable = rule.Table[*tendermint.Machine]
	tableOfEpoch   = func(host.Epoch) validatorTable
)

// editedTendermint returns Tendermint with other tables, and without its own invariants.
func editedTendermint(version uint32, edit func(host.Epoch, tableOfEpoch) validatorTable) host.Spec[*tendermint.Machine] {
	s, f := tendermint.RoundSpec(), tendermint.Protocol()
	table := f.Table
	f.Traits.Version, f.Table = version, func(e host.Epoch) validatorTable { return edit(e, table) }
	s.Protocol, s.Invariant, s.SwitchInvariant, s.Models = f, nil, nil, s.Models[:1]
	s.Models[0].Steps = 1
	return s
}

func withoutRule[P any](t rule.Table[P], prefix string) rule.Table[P] {
	t.Rules = slices.DeleteFunc(slices.Clone(t.Rules), func(r rule.Rule[P]) bool { return strings.HasPrefix(r.Name(), prefix) })
	return t
}

func reweighted(e host.Epoch, weights ...consensus.Weight) host.Epoch {
	var members []consensus.Member
	for i, weight := range weights {
		members = append(members, consensus.Member{ID: assure.ID(i), Weight: weight})
	}
	e.Members, _ = consensus.NewSet(members...)
	return e
}

func TestRoundsFindStalls(t *testing.T) {
	long.SkipUnlessWide(t)
	for missing, want := range map[string]string{"L61": "deadlock", "L28": "timeouts bring no decision"} {
		s := editedTendermint(0, func(e host.Epoch, table tableOfEpoch) validatorTable { return withoutRule(table(e), missing) })
		err := assure.WalkRounds(t.Context(), io.Discard, s, host.CheckOptions{Seeds: 5})
		require.ErrorIs(t, err, assure.ErrNoProgress)
		require.ErrorAs(t, err, new(*explore.Violation))
		require.ErrorContains(t, err, want)

		var out strings.Builder
		s.Listed = map[string]string{"progress": "a rule is missing"}
		require.NoError(t, assure.WalkRounds(t.Context(), &out, s, host.CheckOptions{}))
		require.Contains(t, out.String(), "no progress (a rule is missing)")
	}
}

// Tendermint waits for a very light proposer only if it ignores late polkas, as the paper does.
func TestRoundsCountWaitsForLightProposers(t *testing.T) {
	long.SkipUnlessWide(t)
	walk := func(edit func(host.Epoch, tableOfEpoch) validatorTable) string {
		var out strings.Builder
		s := editedTendermint(0, edit)
		s.Models[0].Weights, s.Models[0].Steps = []consensus.Weight{501, 1001, 1, 1}, 6000
		require.NoError(t, assure.WalkRounds(t.Context(), &out, s, host.CheckOptions{Seeds: 5}))
		return out.String()
	}
	const waits = "very light members run out of timeouts"
	require.Contains(t, walk(func(e host.Epoch, table tableOfEpoch) validatorTable { return withoutRule(table(e), "late polka") }), waits)
	require.NotContains(t, walk(func(e host.Epoch, table tableOfEpoch) validatorTable { return table(e) }), waits)
}

func TestRoundsFindStallOfLog(t *testing.T) {
	f := raft.Protocol()
	table := f.Table
	f.Table = func(s replog.Setup) rule.Table[*raft.Server] { return withoutRule(table(s), "§3.5 go back") }
	s := host.Spec[*raft.Server]{Protocol: f, Models: []host.Model[*raft.Server]{{Members: 3, Crashes: 2}}}
	require.ErrorIs(t, assure.WalkRounds(t.Context(), io.Discard, s, host.CheckOptions{Seeds: 5}), assure.ErrNoProgress)
}

func TestRoundsVaryWeights(t *testing.T) {
	long.SkipUnlessWide(t)
	totals := map[consensus.Weight]bool{}
	s := editedTendermint(0, func(e host.Epoch, table tableOfEpoch) validatorTable {
		total, faulty := e.Members.Total(), e.Members.At(0).Weight
		require.Less(t, 3*faulty, total)
		require.GreaterOrEqual(t, 3*(faulty+1), total+1, "the Byzantine member could weigh more")
		totals[total] = true
		return table(e)
	})
	require.NoError(t, assure.WalkRounds(t.Context(), io.Discard, s, host.CheckOptions{Seeds: 4}))
	require.Greater(t, len(totals), 4)
	require.Greater(t, slices.Max(slices.Collect(maps.Keys(totals))), consensus.WeightMax-100)
}

// Each version is safe alone, but their quorums share only the Byzantine member.
func TestRoundsFindUnsafeSwitch(t *testing.T) {
	s := editedTendermint(1, func(e host.Epoch, table tableOfEpoch) validatorTable {
		if e.Version == 0 {
			return table(reweighted(e, 3, 5, 1, 1))
		}
		return table(reweighted(e, 3, 1, 5, 1))
	})
	s.Listed = map[string]string{"progress": "only safety is of interest"}
	err := assure.WalkRounds(t.Context(), io.Discard, s, host.CheckOptions{Seeds: 50})
	require.ErrorIs(t, err, assure.ErrDisagreement)
	require.ErrorContains(t, err, "switching from version 0 to 1")
	require.ErrorContains(t, err, "SWITCHES to the new version")
}

func TestVersionsMustShareTheirCells(t *testing.T) {
	s := editedTendermint(1, func(e host.Epoch, table tableOfEpoch) validatorTable {
		edited := table(e)
		edited.New = func(space *rule.Space) *tendermint.Machine {
			rule.Durable(space, fmt.Sprint("lock ", e.Version), 0)
			return table(e).New(space)
		}
		return edited
	})
	require.ErrorContains(t, assure.WalkRounds(t.Context(), io.Discard, s, host.CheckOptions{}), "declares other cells")
}

func TestRoundsEndWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, assure.WalkRounds(ctx, io.Discard, tendermint.RoundSpec(), host.CheckOptions{Seeds: 1 << 30}), context.Canceled)
}

func TestWalksFollowTheSeeds(t *testing.T) {
	long.SkipUnlessWide(t)
	var out strings.Builder
	s := voting("xy!")
	s.Models = append(s.Models, s.Models[0])
	s.Models[len(s.Models)-1].Steps = 200
	require.NoError(t, assure.Of(s).Rules(t.Context(), &out, host.CheckOptions{Seeds: 3}))
	require.Contains(t, out.String(), "400 random steps from 2 more seeds")
	require.Contains(t, out.String(), "steps, 3 seeds")
}

func TestMisspeltConjunct(t *testing.T) {
	s := voting("xy!")
	m := s.Models[0]
	for _, m.Steps = range []int{0, 200} {
		err := assure.Explore(s, m, "decide/qorum").Err
		require.ErrorIs(t, err, assure.ErrSpec)
		require.ErrorContains(t, err, `"quorum"`)
	}
}
