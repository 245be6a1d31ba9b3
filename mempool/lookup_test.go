package mempool

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// uniformIndex gives one answer for all transactions, and has reached the height in a variable.
type uniformIndex struct {
	at     chain.Tip
	err    error
	height *stm.Var[chain.BlockNo]
}

func (ix uniformIndex) Lookup(*stm.Tx, chain.Hash) (chain.Tip, error) { return ix.at, ix.err }

func (ix uniformIndex) Reached(tx *stm.Tx, height chain.BlockNo) bool {
	return height <= ix.height.Get(tx)
}

func TestIndexOverrulesEveryRefusalAndNothingElse(t *testing.T) {
	block := chain.Tip{BlockNo: 7}
	for index, want := range map[uniformIndex]Status{
		{at: block}:            {Stage: Included, At: block},
		{err: store.ErrFailed}: {Err: store.ErrFailed},
	} {
		withQueue(t, 1, Limits{LocalMax: 2}, func(ctx context.Context, r *queueRig) {
			index.height = stm.NewVar(chain.BlockNo(0))
			r.cfg.Index = index
			r.run(ctx, func() {
				refused, malformed, withoutRoom := nth(20), op{Bad: true}, nth(2)
				r.submit(ctx, want.Err, refused, malformed)
				r.submit(ctx, nil, nth(0), nth(1))
				r.submit(ctx, want.Err, withoutRoom)
				require.Equal(t, want, r.status(ctx, refused))
				r.expect(ctx, nth(0), Pending, nil)
			})
			r.submit(ctx, ErrClosed, nth(3))
		})
	}
}

func TestPoolForgetsNothingThatTheIndexLacks(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		height := stm.NewVar(chain.BlockNo(1))
		r.cfg.Index, r.cfg.Limits.HistoryMax = uniformIndex{height: height}, 2
		r.run(ctx, func() {
			r.forge(ctx, nth(0))
			r.forge(ctx, nth(1))
			r.forge(ctx, nth(2), nth(3))
			r.expect(ctx, nth(1), Included, nil)
			height.Store(ctx, 2)
			r.pause(ctx)
			r.expect(ctx, nth(1), Unknown, nil)
		})
	})
}

// After a rollback, the history is not in the order of heights.
func TestForgettingWaitsForTheIndexOfTheHighestBlock(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Index = uniformIndex{height: stm.NewVar(chain.BlockNo(1))}
		_, sync, err := openIdle(ctx, r.cfg)
		require.NoError(t, err)
		for _, height := range []chain.BlockNo{1, 2, 1} {
			sync.history.push(past{at: chain.Tip{BlockNo: height}})
		}
		ctx, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		require.ErrorIs(t, sync.forget(ctx, 3), context.DeadlineExceeded)
	})
}

func TestNoRefusalIsTracedWhileTheIndexFails(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		refused := r.traceRefusals()
		r.cfg.Index = uniformIndex{err: store.ErrFailed, height: stm.NewVar(chain.BlockNo(8))}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.leap(ctx, 0, 8, nth(0))
			r.expect(ctx, nth(0), Unknown, store.ErrFailed)
		})
		require.False(t, refused[nth(0).id()])
	})
}

func TestIndexLeavesNoMalformedEntryInDoubt(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		paid, failed := nth(0), nth(1)
		r.cfg.Index = reachedIndex{fixedIndex{paid.id(): {BlockNo: 1}}}
		r.run(ctx, func() { r.submit(ctx, nil, paid, failed) })
		r.leap(ctx, 0, 8, paid)
		refused := r.traceRefusals()
		r.cfg.Ledger = stricter{}
		r.run(ctx, func() { r.expect(ctx, failed, Refused, ErrMalformed) })
		require.False(t, refused[paid.id()])
		require.True(t, refused[failed.id()])
	})
}

func TestGenerationChangesWhenAMoveSkipsTransactions(t *testing.T) {
	for name, c := range map[string]struct {
		blocks int
		ops    []op
	}{
		"unread blocks":               {8, nil},
		"more than the history holds": {1, []op{nth(0), nth(1)}},
	} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Limits.HistoryMax = 1
			r.run(ctx, func() {
				before := query(ctx, r.pool.Lane("peer").Generation)
				r.leap(ctx, 0, c.blocks, c.ops...)
				require.NotEqual(t, before, query(ctx, r.pool.Lane("peer").Generation), name)
			})
		})
	}
}

func TestEveryRecordIsForgottenInTheEnd(t *testing.T) {
	queued := nth(1)
	for name, leave := range map[string]func(ctx context.Context, r *queueRig){
		"in doubt after two long moves": func(ctx context.Context, r *queueRig) {
			r.offer(ctx, "peer", nil, nth(0))
			r.leap(ctx, 0, 8, nth(0))
			r.leap(ctx, 0, 8)
			r.expect(ctx, nth(0), Unknown, ErrUnsure)
		},
		"refused in the queue": func(ctx context.Context, r *queueRig) {
			r.offer(ctx, "peer", nil, queued)
			r.forge(ctx, nth(0), op{Account: "a", Nonce: 1})
			r.expect(ctx, queued, Refused, errNonce)
		},
		"in a lost block": func(ctx context.Context, r *queueRig) {
			r.forge(ctx, nth(0))
			require.NoError(t, r.choose(ctx, genesis, true))
			r.pause(ctx)
		},
	} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Limits.HistoryMax = 1
			r.run(ctx, func() {
				leave(ctx, r)
				r.forge(ctx, op{Account: "b"})
				require.Zero(t, r.status(ctx, nth(0)), name)
				require.Zero(t, r.status(ctx, queued), name)
			})
		})
	}
}

func TestIndexedTransactionIsJournaledUntilItIsDeep(t *testing.T) {
	for _, behind := range []bool{false, true} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			held, index := holdable(&r.cfg), fixedIndex{}
			r.cfg.Index, r.cfg.Limits.HistoryMax = reachedIndex{index}, 1
			old, recent := op{Account: "b"}, nth(1)
			r.run(ctx, func() {
				r.forge(ctx, old)
				index[old.id()] = r.tip(ctx)
				r.leap(ctx, 0, r.k)
				if behind { // the pool's own tip refuses it as too early
					recent = nth(9)
					held.Store(ctx, true)
					later, cancel := env.WithTimeout(ctx, 5*time.Second)
					defer cancel()
					env.AfterFunc(later, func() { held.Store(ctx, false) })
				}
				var block []op
				for nonce := range recent.Nonce + 2 {
					block = append(block, nth(nonce))
				}
				r.forge(ctx, block...)
				index[recent.id()] = r.tip(ctx)
				r.submit(ctx, nil, old, recent)
				require.False(t, r.journaled(ctx, old))
				require.True(t, r.journaled(ctx, recent))
			})
			delete(index, recent.id())
			var predecessors []op
			for nonce := range recent.Nonce {
				predecessors = append(predecessors, nth(nonce))
			}
			r.leap(ctx, 1, 2, predecessors...)
			r.run(ctx, func() { r.expect(ctx, recent, Pending, nil) })
		})
	}
}
