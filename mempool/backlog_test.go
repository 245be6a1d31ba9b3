package mempool

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// produce returns the transactions of a block on the selected tip, as a producer finds them.
func (w *world) produce(tx *stm.Tx, p *testPool, bytesMax int) (ops []op) {
	now := w.now.Get(tx)
	for _, e := range p.Backlog(tx).FitEntries(now.fragment.Tip(), now.state, bytesMax) {
		ops = append(ops, e.X)
	}
	return ops
}

// countingByValue is counting for a pool that ranks its transactions.
type countingByValue struct{ counting }

func (countingByValue) Traits(o op) Traits { return priced{}.Traits(o) }

func TestProducerChecksOnlyOneBlocksWorth(t *testing.T) {
	const perBlock = 10
	checks := 0
	for _, l := range []Ledger[*book, op]{counting{checks: &checks}, countingByValue{counting{checks: &checks}}} {
		for _, pending := range []int{2 * previewStep, 10 * previewStep} {
			withQueue(t, 1, Limits{CountMax: 4 * pending}, func(ctx context.Context, r *queueRig) {
				held := holdable(&r.cfg)
				r.cfg.Ledger = l
				var ops []op
				for i := range pending {
					ops = append(ops, op{Account: fmt.Sprintf("%04d", i), Price: 1})
				}
				expect := func(moment string, block []op, toWait, toFill int) {
					checks = 0
					require.True(t, query(ctx, r.pool.HasPending), moment)
					require.Equal(t, toWait, checks, moment)
					checks = 0
					got := query(ctx, func(tx *stm.Tx) []op { return r.produce(tx, r.pool, perBlock*len(ops[0].raw())) })
					require.Equal(t, block, got, moment)
					require.Equal(t, toFill, checks, moment)
				}
				r.run(ctx, func() {
					r.submit(ctx, nil, ops...)
					expect("at the tip", ops[:perBlock], 0, 0)

					held.Store(ctx, true)
					r.forge(ctx, ops[:perBlock]...)
					expect("just after a block", ops[perBlock:2*perBlock], previewStep, 2*perBlock)
					held.Store(ctx, false)
					r.pause(ctx)

					held.Store(ctx, true)
					r.leap(ctx, 1, 2)
					expect("just after a rollback", ops[:perBlock], previewStep, perBlock)
				})
			})
		}
	}
}

func TestNothingIsPendingJustAfterTheBlockWithTheLastTransaction(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		held := holdable(&r.cfg)
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			held.Store(ctx, true)
			r.forge(ctx, nth(0))
			require.False(t, query(ctx, r.pool.HasPending))
			require.True(t, query(ctx, r.pool.Lagging().HasPending))
		})
	})
}

func TestBacklogRepeatsNothingOnTheAbandonedTip(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		held := holdable(&r.cfg)
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0), nth(1))
			r.forge(ctx, nth(0))
			abandoned := r.now.Load(ctx)
			held.Store(ctx, true)
			r.leap(ctx, 1, 2)
			fit := query(ctx, r.pool.Backlog).FitEntries(abandoned.fragment.Tip(), abandoned.state, chain.BodyBytesMax)
			require.Len(t, fit, 1)
			require.Equal(t, nth(1), fit[0].X)
		})
	})
}

func TestZeroBacklogIsEmpty(t *testing.T) {
	require.Empty(t, Backlog[*book, op]{}.FitEntries(genesis, nil, chain.BodyBytesMax))
}
