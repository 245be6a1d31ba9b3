package abci

import (
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
)

// evidenceAgainst returns two conflicting prevotes for a decision.
func (n *Node) evidenceAgainst(offender int, epoch, decision uint64) host.Evidence {
	prevote := func(value byte) []byte {
		m := tendermint.Message{
			Kind: tendermint.Prevote, Epoch: epoch, Height: tendermint.Height(decision), ValidRound: tendermint.NoRound, Value: tendermint.Value{value},
		}
		m.Signature = n.rules.Domain("consensus").Sign(testKey(offender), m.Content())
		return m.Bytes()
	}
	key := testKey(offender).Public()
	return host.Evidence{Offender: consensus.ID(key[:]), First: prevote(1), Second: prevote(2)}
}

// movingStake changes a power in every block. Validator 1 has power 2 in blocks 3 to 6, and never runs.
func movingStake(reports chan comet.Misbehavior) *journal {
	return &journal{onFinalize: func(q *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		r.ValidatorUpdates = []comet.ValidatorUpdate{update(0, 100+q.Height)}
		if power, changes := map[int64]int64{1: 2, 5: 0}[q.Height]; changes {
			r.ValidatorUpdates = append(r.ValidatorUpdates, update(1, power))
		}
		for _, m := range q.Misbehavior {
			reports <- m
		}
	}}
}

func startMovingStake(t *testing.T, maxAgeBlocks string) (*cluster, *testNode, chan comet.Misbehavior) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.editGenesis(`"chain_id"`, `"app_state":{"evidence":{}},"chain_id"`)
	c.editGenesis(`"100000"`, `"`+maxAgeBlocks+`"`)
	c.editGenesis(`"172800000000000"`, `"1"`)
	c.base.Interval = time.Millisecond
	c.base.EmptyInterval = time.Millisecond
	c.base.CommitWait = time.Millisecond
	reports := make(chan comet.Misbehavior, 1000)
	n := c.start(0, movingStake(reports))
	n.reach(10)
	return c, n, reports
}

func TestEvidenceKeepsItsHeightUntilItExpires(t *testing.T) {
	for age, want := range map[string]int{"100000": 1, "200": 0} {
		c, n, reports := startMovingStake(t, age)
		n.stop()
		_, before, after, err := n.blocks.BlockAt(4)
		require.NoError(t, err)
		c.base.Retain = 5
		n = c.startOn(0, n.config.App, n.config.Store)
		n.reach(max(n.height(), 270) + 20)
		for range 2 {
			n.evidence.keepDoubleVote(t.Context(), n.evidenceAgainst(1, before.Epoch, after.Decision))
			n.reach(n.height() + 5)
		}
		n.stop()
		require.Len(t, reports, want)
		require.NoError(t, n.evidence.sweepDoubleVotes(t.Context(), func(blocks.DoubleVote) error { return blockstore.ErrNoDateYet }), "none is left")
		if want > 0 {
			require.Equal(t, comet.Misbehavior{
				Type: comet.MISBEHAVIOR_TYPE_DUPLICATE_VOTE, Validator: comet.Validator{Address: blocks.AddressOf(testKey(1).Public()), Power: 2},
				Height: 4, Time: blocks.TimeOf(after.Time), TotalVotingPower: 104,
			}, <-reports)
			at, err := n.blocks.DateOf(n.view.Load(t.Context()), blocks.Charge{Epoch: before.Epoch})
			require.NoError(t, err)
			require.EqualValues(t, 4, at.Height, "of an offence that names only a round")
		}
	}
}

func TestFalseEvidenceGetsNoVote(t *testing.T) {
	ctx := t.Context()
	_, n, _ := startMovingStake(t, "100000")
	n.stop()
	_, before, after, err := n.blocks.BlockAt(4)
	require.NoError(t, err)
	n.evidence.keepDoubleVote(ctx, n.evidenceAgainst(1, before.Epoch, after.Decision))
	a := n.newAdapter(ctx)
	s := a.view.Load(ctx)
	chosen, err := a.evidence.chooseDoubleVotes(ctx, s)
	require.NoError(t, err)
	require.Len(t, chosen, 1)
	check := func(s blocks.State, votes ...blocks.DoubleVote) error {
		return a.evidence.checkDoubleVotes(s, blocks.Block{Extra: &blocks.BlockExtra{DoubleVotes: votes}})
	}
	require.NoError(t, check(s, chosen...))
	require.ErrorContains(t, check(s, chosen[0], chosen[0]), "repeats")
	require.ErrorIs(t, check(afterEmptyBlock(t, s, chosen...), chosen...), blocks.ErrStaleEvidence)
	later := s
	later.Height += 100000
	require.ErrorIs(t, check(later, chosen...), blocks.ErrStaleEvidence)
	for cause, edit := range map[string]func(*blocks.DoubleVote){
		"do not conflict":   func(v *blocks.DoubleVote) { v.Second = v.First },
		"are not by":        func(v *blocks.DoubleVote) { v.Charge.Key = testKey(0).Public() },
		"another position":  func(v *blocks.DoubleVote) { v.Charge.Epoch++ },
		"or power":          func(v *blocks.DoubleVote) { v.Offence.Validator.Power++ },
		"outside the chain": func(v *blocks.DoubleVote) { v.Offence.Height = s.Height + 1 },
		"is not block":      func(v *blocks.DoubleVote) { v.Offence.Height++ },
	} {
		v := chosen[0]
		edit(&v)
		require.ErrorContains(t, check(s, v), cause)
	}
}
