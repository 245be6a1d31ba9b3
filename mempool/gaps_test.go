package mempool

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// sequenced is the priced bank that queues up to eight nonces ahead.
type sequenced struct {
	priced
	fail func() error
}

func (sequenced) Sequence(o op) (string, uint64) { return o.Account, uint64(o.Nonce) }

func (l sequenced) Check(s *book, o op) (*book, error) {
	if err := l.fail(); err != nil {
		return s, err
	}
	if next, _ := s.of(o.Account); o.Nonce > next && o.Nonce <= next+8 {
		return s, ErrEarly
	}
	return l.priced.Check(s, o)
}

// queueRig is a pool in a simulation, where a pause lets it finish all its work.
type queueRig struct {
	*world
	t       *testing.T
	cfg     Config[*book, op]
	pool    *testPool
	failure error // of Check
}

func withQueue(t *testing.T, seed uint64, l Limits, f func(ctx context.Context, r *queueRig)) {
	require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
		r := &queueRig{t: t}
		l.CountMax, l.HistoryMax = max(l.CountMax, 40), 100
		r.world, r.cfg = pricedConfig(l)
		r.cfg.Ledger = sequenced{fail: func() error { return r.failure }}
		f(ctx, r)
		return nil
	}).Err)
}

// try runs f during one incarnation of the pool.
func (r *queueRig) try(ctx context.Context, f func()) error {
	r.cfg.Store = r.cfg.Store.(*store.Memory).Reopen()
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
		if r.pool, err = Open(ctx, s, r.cfg); err == nil {
			f()
		}
		return err
	})
}

func (r *queueRig) run(ctx context.Context, f func()) { require.NoError(r.t, r.try(ctx, f)) }

func (r *queueRig) pause(ctx context.Context) { _ = env.Sleep(ctx, time.Second) } // cut short if the pool fails

func (r *queueRig) submit(ctx context.Context, want error, ops ...op) {
	for _, o := range ops {
		_, err := r.pool.Submit(ctx, o.raw())
		require.ErrorIs(r.t, err, want, "%v", o)
		r.pause(ctx)
	}
}

func (r *queueRig) forge(ctx context.Context, ops ...op) {
	var raws [][]byte
	for _, o := range ops {
		raws = append(raws, o.raw())
	}
	_, err := r.grow(ctx, raws...)
	require.NoError(r.t, err)
	r.pause(ctx)
}

func (r *queueRig) expect(ctx context.Context, o op, stage Stage, why error) {
	st := query(ctx, func(tx *stm.Tx) Status { return r.pool.Status(tx, o.id()) })
	require.Equal(r.t, stage, st.Stage, "%v", o)
	require.ErrorIs(r.t, st.Err, why)
}

func (r *queueRig) pending(ctx context.Context) []op { return pendingOps(r.t, ctx, r.world, r.pool) }

func nth(nonce int) op { return op{Account: "a", Nonce: nonce, Price: 16} }

func TestLongRunBehindAFilledGap(t *testing.T) {
	raws := [][]byte{nth(1).raw(), nth(0).raw()}
	for nonce := 2; nonce < 30; nonce++ {
		raws = append(raws, nth(nonce).raw())
	}
	for seed := range uint64(4) {
		withQueue(t, seed, Limits{CountMax: 200, QueueMax: 6 + 30*int(seed%2)}, func(ctx context.Context, r *queueRig) {
			read := r.cfg.Block
			r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
				_ = env.Sleep(ctx, 1500*time.Millisecond) // the task that promotes is busy meanwhile
				return read(ctx, at)
			}
			r.run(ctx, func() {
				r.forge(ctx)
				if seed%4 < 2 {
					for i, receipt := range r.pool.SubmitBatch(ctx, raws) {
						require.NoError(t, receipt.Err, "seed %d, transaction %d", seed, i)
					}
				} else {
					for i, raw := range raws {
						require.NoError(t, r.pool.Lane("peer").Offer(ctx, raw), "seed %d, transaction %d", seed, i)
					}
				}
				r.pause(ctx)
				require.Len(t, r.pending(ctx), len(raws))
			})
		})
	}
}

func TestQueuedTransactionsSurviveBlocksAndRestarts(t *testing.T) {
	withQueue(t, 1, Limits{QueueAgeMax: 2}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(2), nth(1), nth(1))
			r.submit(ctx, errNonce, nth(9))
			require.NoError(t, r.pool.Lane("peer").Offer(ctx, nth(3).raw()))
			for range 3 * r.k {
				r.forge(ctx)
			}
			r.expect(ctx, nth(3), Refused, ErrExpired)
			require.Empty(t, r.pending(ctx))
		})
		r.run(ctx, func() {
			r.expect(ctx, nth(2), Queued, nil)
			r.submit(ctx, nil, nth(0))
			require.Equal(t, []op{nth(0), nth(1), nth(2)}, r.pending(ctx))
			for n := 3; n < 30; n += 2 {
				r.submit(ctx, nil, nth(n+1), nth(n))
			}
		})
		r.run(ctx, func() { require.Len(t, r.pending(ctx), 31) })
	})
}

func TestQueueLimits(t *testing.T) {
	for _, l := range []Limits{{QueueMax: 6}, {QueueBytesMax: 6 * len(nth(1).raw())}} {
		withQueue(t, 1, l, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				for n, want := range []error{nil, nil, ErrRefused} {
					require.ErrorIs(t, r.pool.Lane("flood").Offer(ctx, nth(n+1).raw()), want)
				}
				require.NoError(t, r.pool.Lane("other").Offer(ctx, nth(3).raw()))
				r.submit(ctx, nil, nth(4), nth(5), nth(6))
				r.submit(ctx, ErrFull, nth(7))
				require.False(t, holds(r.cfg.Store, nth(7).raw()))
				r.forge(ctx, nth(0), nth(1), op{Account: "a", Nonce: 2})
				r.expect(ctx, nth(1), Included, nil)
				r.expect(ctx, nth(2), Refused, errNonce)
				require.Len(t, r.pending(ctx), 4)
				g := poolOf(r.pool).gaps.Load(ctx)
				require.Zero(t, g.size)
				require.Zero(t, g.lanes.by.Len())
			})
		})
	}
}

func TestRoomInTheQueueIsUsedAgain(t *testing.T) {
	withQueue(t, 1, Limits{QueueMax: 2}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.offer(ctx, "peer", nil, nth(1), nth(0))
			local := op{Account: "b", Nonce: 1}
			r.submit(ctx, nil, local) // it takes nothing of the peers' half
			r.offer(ctx, "peer", nil, nth(3), op{Account: "a", Nonce: 3, Price: 50})
			dear := op{Account: "b", Nonce: 1, Price: 50}
			r.submit(ctx, nil, dear)
			id := dear.id()
			require.ErrorContains(t, r.status(ctx, local).Err, fmt.Sprintf("replaced by %x", id[:4]))
		})
	})
}

func TestPromotionWaitsForRoom(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1))
			for n := range 39 {
				require.NoError(t, r.pool.Offer(ctx, op{Account: "b", Nonce: n}.raw()))
			}
			r.submit(ctx, nil, nth(0), nth(2))
			r.expect(ctx, nth(1), Queued, nil)
			r.forge(ctx, r.pending(ctx)...)
			require.Equal(t, []op{nth(1), nth(2)}, r.pending(ctx))
		})
	})
}

func TestReplacementInTheQueueAndReleaseWhenFinal(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Final = true
		dear := op{Account: "a", Nonce: 1, Price: 18}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1))
			r.submit(ctx, ErrUnderpriced, op{Account: "a", Nonce: 1, Price: 17})
			r.submit(ctx, nil, dear)
			r.expect(ctx, nth(1), Refused, ErrReplaced)
		})
		r.run(ctx, func() {
			r.forge(ctx, nth(0))
			require.Equal(t, []op{dear}, r.pending(ctx))
			r.forge(ctx, dear)
			r.submit(ctx, nil, dear)
			r.expect(ctx, dear, Included, nil)
			require.Zero(t, query(ctx, r.pool.Stats).Local)
			require.False(t, holds(r.cfg.Store, dear.raw()) || holds(r.cfg.Store, nth(1).raw()))
			for i := range poolOf(r.pool).index.buckets {
				bucket := &poolOf(r.pool).index.buckets[i]
				for x := bucket.Load(ctx); x != nil; x = x.next {
					require.True(t, x.item == nil && x.local == nil, "a record holds a transaction")
				}
			}
		})
	})
}

func TestLostPredecessorQueuesItsSuccessors(t *testing.T) {
	withQueue(t, 1, Limits{QueueMax: 1}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.forge(ctx, nth(0))
			r.submit(ctx, nil, nth(1), nth(2))
			require.NoError(t, r.choose(ctx, genesis, true))
			for range 3 * r.k {
				r.forge(ctx)
			}
			require.Equal(t, 2, query(ctx, r.pool.Stats).Queued)
			r.submit(ctx, nil, nth(0))
			require.Len(t, r.pending(ctx), 3)
		})
	})
}

func TestShuffledNoncesAllReachTheChain(t *testing.T) {
	for seed := range uint64(long.N(60, 3000)) {
		withQueue(t, seed, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Final = seed%2 == 0
			client := func(ctx context.Context, price int) {
				for _, n := range env.Rand(ctx).Perm(8) {
					if _, err := r.pool.Submit(ctx, op{Account: "a", Nonce: n, Price: price}.raw()); !errors.Is(err, ErrRefused) {
						require.NoError(t, err)
					}
				}
			}
			r.run(ctx, func() {
				require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					for i, price := range []int{10, 20, 20} {
						s.Go(fmt.Sprint("client ", i), func(ctx context.Context) error { client(ctx, price); return nil })
					}
					for range 3 {
						_, err := r.grow(ctx)
						require.NoError(t, err)
						_, err = settle(ctx, r.pool)
						require.NoError(t, err)
					}
					return nil
				}))
				r.pause(ctx)
				r.forge(ctx, r.pending(ctx)...)
				nonce, spent := r.now.Load(ctx).state.of("a")
				require.Equal(t, []int{8, 8 * 20}, []int{nonce, spent}, "seed %d", seed)
				for i := 0; !r.cfg.Final && i < r.k; i++ {
					r.forge(ctx)
				}
				st := query(ctx, r.pool.Stats)
				require.Zero(t, st.Local+st.Queued+st.Count, "seed %d: %+v", seed, st)
			})
		})
	}
}

func TestLocalFailureStopsThePoolAndRefusesNothing(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() { r.submit(ctx, nil, nth(0), nth(1), nth(3)) })
		for _, trigger := range []func(){
			func() { r.submit(ctx, ErrClosed, nth(2)) },
			func() { r.offer(ctx, "peer", ErrClosed, nth(2)) },
			func() { r.forge(ctx) },
			func() { r.forge(ctx, nth(0)) },
		} {
			err := r.try(ctx, func() { r.failure = ledger.ErrLocal; trigger() })
			require.ErrorIs(t, err, ledger.ErrLocal)
			require.NotErrorIs(t, err, ErrRefused)
			r.pool = r.pool.Lagging() // the ledger can check nothing on the selection
			r.expect(ctx, nth(1), Pending, nil)
			require.Equal(t, []op{nth(0), nth(1)}, r.pending(ctx))
			r.expect(ctx, nth(3), Queued, nil)
			r.failure = nil
		}
	})
}

// A ledger on disk prunes states that a slow pool may still be using.
func TestFailureOnAnOutdatedStateIsRetried(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.forge(ctx)
			old, to := poolOf(r.pool).content.Load(ctx), target[any]{fragment: r.now.Load(ctx).fragment}
			rival, err := r.after(ctx, genesis, 2)
			require.NoError(t, err)
			require.NoError(t, r.choose(ctx, rival, false))
			require.Equal(t, errAgain, poolOf(r.pool).failLocally(ctx, old, ledger.ErrLocal))
			require.NoError(t, newSyncer(poolOf(r.pool)).unlessOutdated(ctx, to, ledger.ErrLocal))
			r.submit(ctx, nil, nth(0))
		})
	})
}

func TestCrowdedQueueExpiresByDefault(t *testing.T) {
	for queued, want := range map[int]Stage{2: Queued, 3: Refused} {
		withQueue(t, 1, Limits{QueueMax: 4}, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				for i := range queued {
					r.submit(ctx, nil, nth(1+i))
				}
				r.leap(ctx, 0, 255)
				r.expect(ctx, nth(1), Queued, nil)
				r.forge(ctx)
				require.Equal(t, want, r.status(ctx, nth(1)).Stage)
			})
		})
	}
	l := Limits{LocalQueueAgeMax: 1000}
	require.NoError(t, l.complete())
	require.Equal(t, 1000, l.CrowdedQueueAgeMax)
}
