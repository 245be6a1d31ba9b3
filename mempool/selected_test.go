package mempool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// holdable lets a test keep a pool from reading blocks, for as long as the returned Var is true.
func holdable(cfg *Config[*book, op]) *stm.Var[bool] {
	held, read := stm.NewVar(false), cfg.Block
	cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
		if err := stm.Await(ctx, func(tx *stm.Tx) bool { return !held.Get(tx) }); err != nil {
			return chain.Block{}, err
		}
		return read(ctx, at)
	}
	return held
}

// statusOrWait returns a status, or nil if the query would wait.
func statusOrWait(tx *stm.Tx, p *testPool, o op) *Status {
	return stm.OrElse(tx,
		func(tx *stm.Tx) *Status { return new(p.Status(tx, o.id())) },
		func(*stm.Tx) *Status { return nil })
}

func (r *queueRig) waits(ctx context.Context, o op) bool {
	return query(ctx, func(tx *stm.Tx) bool { return statusOrWait(tx, r.pool, o) == nil })
}

// agrees compares a pool's answers with the chain that is selected in the same transaction.
func (w *world) agrees(tx *stm.Tx, p *testPool, ops []op) error {
	now, onChain := w.now.Get(tx), w.onChain(tx)
	s := stm.OrElse(tx, p.Snapshot, func(*stm.Tx) Snapshot[*book, op] { return Snapshot[*book, op]{} })
	if s.Tip != now.fragment.Tip() {
		return fmt.Errorf("the snapshot is on %v or waits, and %v is selected", s.Tip, now.fragment.Tip())
	}
	pending, state := ids(s), now.state
	for e := range s.All() {
		var err error
		if state, err = (bank{}).Check(state, e.X); err != nil {
			return fmt.Errorf("%+v is in the snapshot: %w", e.X, err)
		}
	}
	var produced []chain.Hash
	for _, o := range w.produce(tx, p, chain.BodyBytesMax) {
		produced = append(produced, o.id())
	}
	if has := p.HasPending(tx); !slices.Equal(produced, pending) || has != (s.Len > 0) {
		return fmt.Errorf("the backlog gives %v, HasPending is %v, and the snapshot has %v", produced, has, pending)
	}
	for _, o := range ops {
		own, st := p.Lagging().Status(tx, o.id()), statusOrWait(tx, p, o)
		at, ran := onChain[o.id()]
		isPending := slices.Contains(pending, o.id())
		unchanged := isPending || own.Stage == Included && own.At == at || own.Stage == Refused || own.Stage == Unknown
		switch {
		case st == nil && (unchanged || p.Lagging().Snapshot(tx).Tip == s.Tip):
			return fmt.Errorf("%+v waits without need, and was %+v", o, own)
		case st == nil:
		case (st.Stage == Pending) != isPending, st.Stage == Included && st.At != at, st.Stage == Queued && ran:
			return fmt.Errorf("%+v is %+v; in the snapshot: %v; on the chain: %v", o, *st, isPending, at)
		}
	}
	return nil
}

// The chain grows and forks while the pool is slow, and clients and peers add transactions.
func TestQueriesAgreeWithTheSelectionAtEveryMoment(t *testing.T) {
	var behind, waited int
	for seed := range uint64(long.N(20, 500)) {
		withQueue(t, seed, Limits{}, func(ctx context.Context, r *queueRig) {
			rand, read := env.Rand(ctx), r.cfg.Block
			r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
				_ = env.Sleep(ctx, time.Duration(rand.IntN(2500))*time.Millisecond)
				return read(ctx, at)
			}
			if seed%2 == 0 {
				r.cfg.BlockAt = r.blockAt
			}
			var ops []op
			final := 0
			add := func() {
				account := string(rune('a' + rand.IntN(3)))
				next, _ := query(ctx, r.pool.Snapshot).State.of(account)
				o := op{Account: account, Nonce: next + rand.IntN(5)/4, Price: 1, Pad: fmt.Sprint(len(ops))}
				if ops = append(ops, o); rand.IntN(3) == 0 {
					_ = r.pool.Offer(ctx, o.raw()) // the pool's own tip may refuse it
				} else {
					_, _ = r.pool.Submit(ctx, o.raw())
				}
			}
			move := func() {
				path := query(ctx, func(tx *stm.Tx) []chain.Block { return r.path(tx, r.now.Get(tx).fragment.Tip()) })
				back, parent := min(max(rand.IntN(6)-2, 0), len(path)-final), genesis
				if back < len(path) {
					parent = path[len(path)-back-1].Header.Tip()
				}
				var block []op
				state := r.states.Load(ctx)[parent.Point.Hash]
				for _, o := range ops {
					if next, err := (bank{}).Check(state, o); err == nil && rand.IntN(3) > 0 {
						state, block = next, append(block, o)
					}
				}
				r.leap(ctx, back, back+1, block...)
				final = max(final, len(path)+1-r.k)
			}
			for range 3 {
				r.run(ctx, func() {
					for range 25 {
						[]func(){add, add, move}[rand.IntN(3)]()
						require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { return r.agrees(tx, r.pool, ops) }), "seed %d", seed)
						if query(ctx, r.pool.Lagging().Snapshot).Tip != r.tip(ctx) {
							behind++
						}
						if slices.ContainsFunc(ops, func(o op) bool { return r.waits(ctx, o) }) {
							waited++
						}
					}
				})
			}
		})
	}
	require.Greater(t, behind, waited)
	require.Positive(t, waited)
}

func TestNoReaderStarvesBehindAFastChain(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.k, r.cfg.K = 100, 100
		r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
			_ = env.Sleep(ctx, 2500*time.Millisecond)
			return r.block(ctx, at)
		}
		r.run(ctx, func() {
			queued := nth(5)
			r.submit(ctx, nil, nth(0), nth(1), queued)
			r.forge(ctx, nth(0))
			require.True(t, r.waits(ctx, nth(0)))
			r.forge(ctx)
			for range 20 {
				r.forge(ctx)
				require.NotEqual(t, r.tip(ctx), query(ctx, r.pool.Lagging().Snapshot).Tip)
				require.False(t, r.waits(ctx, nth(0)) || r.waits(ctx, nth(1)) || r.waits(ctx, queued))
				r.expect(ctx, nth(0), Included, nil)
				require.Equal(t, []op{nth(1)}, r.pending(ctx))
			}
		})
	})
}

// counting is the bank that counts its checks.
type counting struct {
	bank
	checks *int
}

func (l counting) Check(s *book, o op) (*book, error) {
	*l.checks++
	return l.bank.Check(s, o)
}

func TestReadersShareTheirChecks(t *testing.T) {
	const pending = 3 * previewStep
	withQueue(t, 1, Limits{CountMax: 2 * pending}, func(ctx context.Context, r *queueRig) {
		checks, held := 0, holdable(&r.cfg)
		r.cfg.Ledger = counting{checks: &checks}
		cost := func(read func()) int {
			before := checks
			read()
			return checks - before
		}
		snapshots := func() {
			for range 10 {
				require.GreaterOrEqual(t, query(ctx, r.pool.Snapshot).Len, pending)
			}
		}
		r.run(ctx, func() {
			for nonce := range pending {
				r.offer(ctx, "", nil, op{Account: "a", Nonce: nonce})
			}
			require.Zero(t, cost(snapshots), "at the tip")
			held.Store(ctx, true)
			require.Zero(t, cost(func() { r.forge(ctx) }), "while nobody asks")
			require.Zero(t, cost(func() { query(ctx, r.pool.Lagging().Snapshot) }))
			require.Equal(t, previewStep, cost(func() { r.expect(ctx, op{Account: "a"}, Pending, nil) }))
			require.Equal(t, pending-previewStep, cost(snapshots))

			earlier := query(ctx, func(tx *stm.Tx) previewer[any, any] {
				f, state := r.selection(tx)
				return poolOf(r.pool).previewer(tx, target[any]{f, state})
			})
			r.offer(ctx, "", nil, op{Account: "b"})
			require.Equal(t, 1, cost(snapshots))
			v, err := earlier.until(isNeverEnough)
			require.NoError(t, err)
			require.Equal(t, pending, v.size.count, "a reader sees nothing that was added after its moment")
		})
	})
}

func TestRollbackHidesNoLocalTransaction(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		held, remote := holdable(&r.cfg), op{Account: "b"}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, nth(0), remote)
			r.forge(ctx, nth(1))
			r.submit(ctx, nil, nth(1), nth(2)) // the first becomes local in its block
			held.Store(ctx, true)
			r.leap(ctx, 2, 3)
			require.Equal(t, []op{nth(0), nth(1), nth(2)}, r.pending(ctx))
			require.True(t, r.waits(ctx, remote))
			held.Store(ctx, false)
			r.expect(ctx, remote, Pending, nil)
		})
	})
}

func TestQueuedTransactionThatHasRunIsNotQueued(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		held := holdable(&r.cfg)
		r.run(ctx, func() {
			var run []op
			for nonce := range 12 {
				run = append(run, nth(nonce))
			}
			r.forge(ctx, run[0])
			r.submit(ctx, nil, run[1:]...)
			require.NoError(t, r.choose(ctx, genesis, true)) // the ledger now refuses the end of the run
			r.pause(ctx)
			held.Store(ctx, true)
			r.forge(ctx)
			r.expect(ctx, run[11], Queued, nil)
			r.forge(ctx, run...)
			require.True(t, r.waits(ctx, run[1]) && r.waits(ctx, run[11]))
			held.Store(ctx, false)
			r.expect(ctx, run[11], Included, nil)
		})
	})
}

// The tracer runs between a move and its review of the queue.
func TestQueuedTransactionInAMissedBlockIsNotQueued(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Tracer = func(ctx context.Context, e Event) {
			if e.Move.To.BlockNo > 0 {
				_ = env.Sleep(ctx, time.Minute)
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1))
			r.leap(ctx, 0, 8, nth(0), nth(1))
			r.expect(ctx, nth(1), Unknown, ErrUnsure)
		})
	})
}

func TestStatusNamesNoBlockOfAForkThatIsLongLost(t *testing.T) {
	for _, indexed := range []bool{false, true} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			held, index := holdable(&r.cfg), fixedIndex{}
			if indexed {
				r.cfg.Index = reachedIndex{index}
			}
			final, again, lost := op{Account: "b"}, op{Account: "c"}, nth(0)
			r.run(ctx, func() {
				r.leap(ctx, 0, r.k, final)
				r.submit(ctx, nil, lost)
				r.forge(ctx, again, lost)
				held.Store(ctx, true)
				r.leap(ctx, 1, 8, again)
				index[again.id()] = chain.Tip{BlockNo: 4}
				r.expect(ctx, final, Included, nil)
				r.expect(ctx, lost, Pending, nil)
				if indexed {
					require.Equal(t, Status{Stage: Included, At: index[again.id()]}, r.status(ctx, again))
				} else {
					r.expect(ctx, again, Unknown, ErrUnsure)
				}
			})
		})
	}
}

func TestStatusOnThePoolsTaskNamesTheRemedy(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		var answers []Status
		r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
			if at.Slot == 1 {
				answers = append(answers, r.status(ctx, nth(0)))
			}
			return r.block(ctx, at)
		}
		r.cfg.Tracer = func(ctx context.Context, e Event) {
			if e.Move.To.BlockNo == 1 {
				r.forge(ctx, nth(1))
				answers = append(answers, r.status(ctx, nth(1)))
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0), nth(1))
			r.forge(ctx, nth(0))
			r.pause(ctx)
			r.expect(ctx, nth(1), Included, nil)
		})
		require.Equal(t, []Status{{Err: errOwnTask}, {Err: errOwnTask}}, answers)
		require.ErrorContains(t, errOwnTask, "Lagging")
	})
}

func TestStoppedPoolLetsNoReaderWait(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() { r.submit(ctx, nil, nth(0), nth(1)) })
		r.forge(ctx, nth(0))
		r.expect(ctx, nth(0), Unknown, ErrClosed)
		require.Equal(t, []op{nth(1)}, r.pending(ctx))
	})
}

func TestSnapshotWaitsAfterALocalFailure(t *testing.T) {
	for _, stops := range []bool{false, true} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Ledger = struct{ Ledger[*book, op] }{r.cfg.Ledger} // without parts, so the pool checks too
			held := holdable(&r.cfg)
			var got Snapshot[*book, op]
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				return r.try(ctx, func() {
					r.submit(ctx, nil, nth(0))
					held.Store(ctx, true)
					r.failure = ledger.ErrLocal
					r.forge(ctx)
					reader := registry.Fork(s, "reader", func(ctx context.Context) (Snapshot[*book, op], error) {
						return stm.Query(ctx, r.pool.Snapshot)
					})
					r.pause(ctx)
					if stops {
						held.Store(ctx, false)
					} else {
						r.failure = nil
						r.forge(ctx)
					}
					got, _ = reader.Wait(ctx)
				})
			})
			require.Equal(t, stops, errors.Is(err, ledger.ErrLocal))
			require.Equal(t, 1, got.Len)
			require.Equal(t, map[bool]chain.Tip{false: r.tip(ctx), true: genesis}[stops], got.Tip)
		})
	}
}
