package mempool

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// strict is the sequenced bank with one more rule.
type strict struct {
	sequenced
	rule func(*book, op) error
}

func (l strict) Check(s *book, o op) (*book, error) {
	if err := l.rule(s, o); err != nil {
		return s, err
	}
	return l.sequenced.Check(s, o)
}

// Traits names no parts, since the rule may read any account.
func (l strict) Traits(o op) Traits {
	return Traits{Value: uint64(o.Price), Place: fmt.Sprint(o.Account, " ", o.Nonce)}
}

func TestGapFilledByABlockRefusesNothing(t *testing.T) {
	for seed := range uint64(40) {
		queued := []int{1, 6}[seed%2]
		withQueue(t, seed, Limits{CountMax: 200, QueueMax: queued}, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				for n := range queued {
					r.submit(ctx, nil, nth(n+1))
				}
				_, err := r.grow(ctx, nth(0).raw())
				require.NoError(t, err)
				query(ctx, func(tx *stm.Tx) bool { tx.Check(r.pool.Status(tx, nth(0).id()).Stage == Included); return true })
				r.submit(ctx, nil, nth(queued+1))
			})
		})
	}
}

func TestPromotionOutlastsAMoveThatBeginsAgain(t *testing.T) {
	for seed := range uint64(20) {
		withQueue(t, seed, Limits{CountMax: 200, QueueMax: 6}, func(ctx context.Context, r *queueRig) {
			read, reads := r.cfg.Block, 0
			r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
				_ = env.Sleep(ctx, 100*time.Millisecond)
				if reads++; reads == 1 { // the block is rolled back while it is read
					require.NoError(t, r.choose(ctx, genesis, true))
				}
				return read(ctx, at)
			}
			r.run(ctx, func() {
				r.submit(ctx, nil, nth(1), nth(2), nth(3), nth(4), nth(5), nth(6))
				require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					s.Go("block", func(ctx context.Context) error { _, err := r.grow(ctx); return err })
					return r.pool.SubmitBatch(ctx, [][]byte{nth(0).raw(), nth(7).raw()})[1].Err
				}), "seed %d", seed)
			})
		})
	}
}

func TestLocalTransactionDoesNotWaitForItsPeersLane(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			lane := r.pool.Lane("peer")
			require.NoError(t, lane.Offer(ctx, nth(1).raw()))
			for n := 0; lane.Offer(ctx, op{Account: "b", Nonce: n}.raw()) == nil; n++ {
			}
			r.submit(ctx, nil, nth(1), nth(0))
			r.expect(ctx, nth(1), Pending, nil)
		})
	})
}

func TestLongRunSurvivesTheLossOfARemotePredecessor(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			require.NoError(t, r.pool.Lane("peer").Offer(ctx, nth(0).raw()))
			for n := range 20 {
				r.submit(ctx, nil, nth(n+1))
			}
		})
		r.run(ctx, func() {
			for range 3 * r.k {
				r.forge(ctx)
			}
			r.expect(ctx, nth(20), Queued, nil)
			r.submit(ctx, nil, nth(0))
			require.Len(t, r.pending(ctx), 21)
		})
	})
}

func TestReplacementThatNeedsALaterEntrySurvivesARestart(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		funding, dear := op{Account: "b"}, op{Account: "a", Nonce: 1, Price: 100}
		r.cfg.Ledger = strict{r.cfg.Ledger.(sequenced), func(s *book, o op) error {
			if funded, _ := s.of("b"); o == dear && funded == 0 {
				return errFunds
			}
			return nil
		}}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1), funding, dear, nth(2))
			r.forge(ctx, nth(0))
		})
		r.run(ctx, func() { require.Equal(t, []op{funding, dear, nth(2)}, r.pending(ctx)) })
	})
}

func TestLedgerMayRefuseWithErrUnderpriced(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger = strict{r.cfg.Ledger.(sequenced), func(*book, op) error { return ErrUnderpriced }}
		r.run(ctx, func() { r.submit(ctx, ErrUnderpriced, nth(0)) })
	})
}

func TestTransactionThatOnceExpiredCanReplaceAnother(t *testing.T) {
	withQueue(t, 1, Limits{QueueAgeMax: 1}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			dear := op{Account: "a", Nonce: 1, Price: 100}
			require.NoError(t, r.pool.Lane("peer").Offer(ctx, dear.raw()))
			r.forge(ctx)
			r.expect(ctx, dear, Refused, ErrExpired)
			r.submit(ctx, nil, nth(0), nth(1), dear)
			require.Equal(t, []op{nth(0), dear}, r.pending(ctx))
		})
	})
}

func TestCostMaxBoundsLocalBids(t *testing.T) {
	withQueue(t, 1, Limits{CostMax: 100}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			costing := func(account string, cost int) op {
				return op{Account: account, Price: 5, Pad: strings.Repeat("x", cost)}
			}
			require.NoError(t, r.pool.Lane("peer").Offer(ctx, costing("remote", 20).raw()))
			r.submit(ctx, nil, costing("a", 60))
			r.submit(ctx, ErrFull, costing("b", 60))
			require.Equal(t, 80, query(ctx, r.pool.Stats).Cost, "nothing gave way in vain")
			r.submit(ctx, nil, costing("c", 40))
			require.Equal(t, 100, query(ctx, r.pool.Stats).Cost)
		})
	})
}

func TestBatchOfReplacementsTakesFewMoves(t *testing.T) {
	withQueue(t, 1, Limits{CountMax: 400}, func(ctx context.Context, r *queueRig) {
		const n = 100
		checks := 0
		r.cfg.Ledger = strict{r.cfg.Ledger.(sequenced), func(*book, op) error { checks++; return nil }}
		r.run(ctx, func() {
			var ops []op
			for price := range 2 {
				for nonce := range n {
					ops = append(ops, op{Account: "a", Nonce: nonce, Price: 1 + price})
				}
			}
			last := op{Account: "a", Nonce: n - 1, Price: 3}
			ops = append(ops, last, last, op{Account: "a", Nonce: 7, Price: purse + 1}, op{Account: "a", Nonce: n})
			var raws [][]byte
			for _, o := range ops {
				raws = append(raws, o.raw())
			}
			for i, receipt := range r.pool.SubmitBatch(ctx, raws) {
				require.ErrorIs(t, receipt.Err, map[int]error{2*n + 2: errFunds}[i], "transaction %d", i)
			}
			require.Equal(t, append(ops[n:2*n-1:2*n-1], last, ops[len(ops)-1]), r.pending(ctx))
			require.Less(t, checks, n*n/2)
		})
	})
}

func TestShelfReleasesByHeightAfterARollback(t *testing.T) {
	s := newShelf[op]()
	for i, height := range []chain.BlockNo{7, 8, 2, 9, 3} {
		entry := &local[op]{item: &item[op]{id: chain.Hash{byte(i)}}}
		s.put(&kept[op]{local: entry, at: chain.Tip{BlockNo: height}})
		if height == 2 { // a rival block of the same height takes it over
			s.put(&kept[op]{local: entry, at: chain.Tip{Point: chain.Point{Slot: 1}, BlockNo: height}})
		}
	}
	require.Len(t, s.takeDeep(chain.Tip{BlockNo: 9}, 5), 2)
	require.Len(t, s.all, 3)
	require.Len(t, s.ages, 3)
}

func TestValuableTransactionsEnterAFullPool(t *testing.T) {
	for seed := range uint64(10) {
		withQueue(t, seed, Limits{}, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				r.submit(ctx, nil, nth(1), nth(2), nth(3), nth(4)) // queued, so that each move asks for promotions
				for i := range r.cfg.Limits.CountMax {
					require.NoError(t, r.pool.Offer(ctx, op{Account: fmt.Sprint("remote", i), Price: 1}.raw()))
				}
				var batch [][]byte
				for i := range 6 {
					_, err := r.pool.Submit(ctx, op{Account: fmt.Sprint("single", i), Price: 100}.raw())
					require.NoError(t, err)
					batch = append(batch, op{Account: fmt.Sprint("batch", i), Price: 100}.raw())
				}
				for _, receipt := range r.pool.SubmitBatch(ctx, batch) {
					require.NoError(t, receipt.Err)
				}
			})
		})
	}
}

func TestLongRunWithAReplacementIsQueuedAtARestart(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			require.NoError(t, r.pool.Lane("peer").Offer(ctx, nth(0).raw()))
			for n := range 15 {
				r.submit(ctx, nil, nth(n+1))
			}
			r.submit(ctx, nil, op{Account: "a", Nonce: 10, Price: 30})
		})
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			require.Len(t, r.pending(ctx), 16)
		})
	})
}

func TestOnlyTheCostlyReplacementOfABatchIsRefused(t *testing.T) {
	withQueue(t, 1, Limits{CostMax: 100}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			const costly = 10
			pad := strings.Repeat("x", 60)
			r.submit(ctx, nil, op{Account: "other", Price: 1, Pad: pad})
			var batch [][]byte
			for i := range costly + 1 {
				r.submit(ctx, nil, op{Account: fmt.Sprint(i), Price: 1})
				batch = append(batch, op{Account: fmt.Sprint(i), Price: 5}.raw())
			}
			batch[costly] = op{Account: fmt.Sprint(costly), Price: 50, Pad: pad}.raw()
			for i, receipt := range r.pool.SubmitBatch(ctx, batch) {
				require.ErrorIs(t, receipt.Err, map[int]error{costly: ErrFull}[i], "transaction %d", i)
			}
		})
	})
}
