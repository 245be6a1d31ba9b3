package mempool

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// keys returns the store's keys below a prefix.
func (r *queueRig) keys(prefix string) (keys []string) {
	for e, err := range r.cfg.Store.(*store.Memory).Reopen().Scan([]byte(prefix), end(prefix)) {
		require.NoError(r.t, err)
		keys = append(keys, string(e.Key))
	}
	return keys
}

// The rig's K is 3, and its pool has neither BlockAt nor an Index, as in a program for v0.6.0.
func TestRestartKeepsRefusalsCertain(t *testing.T) {
	for added := range 4 {
		t.Run(fmt.Sprint(added, " blocks while closed"), func(t *testing.T) {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				paid, before, meanwhile := nth(0), op{Account: "b"}, op{Account: "c"}
				r.leap(ctx, 0, 8)
				r.run(ctx, func() {
					r.submit(ctx, nil, paid, before)
					r.forge(ctx, paid, op{Account: "b", Price: 1})
					r.submit(ctx, nil, meanwhile)
				})
				if added > 0 {
					r.leap(ctx, 0, added, op{Account: "c", Price: 1})
				}
				for range 2 {
					r.run(ctx, func() {
						r.expect(ctx, before, Refused, errNonce)
						r.submit(ctx, ErrRefused, before)
						if added > 0 {
							r.expect(ctx, meanwhile, Refused, errNonce)
						}
						if added < r.cfg.K {
							r.expect(ctx, paid, Included, nil)
						} else {
							r.expectDoubt(ctx, paid)
						}
					})
				}
			})
		})
	}
}

func TestRestartDoubtsWhatMayHaveRun(t *testing.T) {
	paid := nth(0)
	for name, c := range map[string]struct {
		open, closed func(ctx context.Context, r *queueRig)
	}{
		"submitted after its block": {
			open: func(ctx context.Context, r *queueRig) {
				r.forge(ctx, paid)
				r.submit(ctx, nil, paid)
			},
			closed: func(ctx context.Context, r *queueRig) { r.leap(ctx, 0, r.cfg.K) },
		},
		"in doubt before": {
			open: func(ctx context.Context, r *queueRig) {
				r.submit(ctx, nil, paid)
				r.leap(ctx, 0, 8, paid)
			},
			closed: func(context.Context, *queueRig) {},
		},
		"the stored tip is rolled back": {
			open: func(ctx context.Context, r *queueRig) {
				r.forge(ctx)
				r.submit(ctx, nil, paid)
			},
			closed: func(ctx context.Context, r *queueRig) { r.leap(ctx, 1, r.cfg.K+1, paid) },
		},
		"journaled beside an index": {
			open: func(ctx context.Context, r *queueRig) {
				r.submit(ctx, nil, op{Account: "b"})
				r.forge(ctx, paid)
			},
			closed: func(ctx context.Context, r *queueRig) {
				r.cfg.Index = reachedIndex{fixedIndex{}}
				r.run(ctx, func() { r.submit(ctx, nil, paid) })
				r.cfg.Index = nil
				r.leap(ctx, 0, r.cfg.K)
			},
		},
		"a journal of v0.6.0": {
			open: func(context.Context, *queueRig) {},
			closed: func(ctx context.Context, r *queueRig) {
				r.cfg.Store = r.cfg.Store.(*store.Memory).Reopen()
				batch := new(store.Batch)
				batch.Put([]byte("mempool/\x00\x00\x00\x00\x00\x00\x00\x00"), paid.raw())
				ticket, err := r.cfg.Store.Apply(ctx, batch, store.Durable)
				require.NoError(r.t, err)
				require.NoError(r.t, ticket.Wait(ctx))
				r.leap(ctx, 0, r.cfg.K+1, paid)
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				r.leap(ctx, 0, 8)
				r.run(ctx, func() { c.open(ctx, r) })
				c.closed(ctx, r)
				for range 2 {
					r.run(ctx, func() { r.expectDoubt(ctx, paid) })
				}
			})
		})
	}
}

func TestRollbackClearsAMark(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.leap(ctx, 0, 8)
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, nth(0))
			r.leap(ctx, 1, 2, op{Account: "a"})
		})
		r.run(ctx, func() { r.expect(ctx, nth(0), Refused, errNonce) })
	})
}

func TestProgressReachesThroughSkippedBlocks(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.BlockAt = func(ctx context.Context, n chain.BlockNo) (chain.Block, error) {
			if n <= 8 {
				return chain.Block{}, errNoBlock
			}
			return r.blockAt(ctx, n)
		}
		r.leap(ctx, 0, 8)
		r.run(ctx, func() { r.submit(ctx, nil, nth(0)) })
		r.leap(ctx, 0, 8, op{Account: "a"})
		r.run(ctx, func() { r.expect(ctx, nth(0), Refused, errNonce) })
	})
}

func TestMalformedEntryThatHasNotRunIsRefused(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.leap(ctx, 0, 8)
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0), nth(1))
			r.forge(ctx, nth(0))
		})
		r.leap(ctx, 0, r.cfg.K)
		r.cfg.Ledger = stricter{}
		r.run(ctx, func() {
			r.expectDoubt(ctx, nth(0))
			r.expect(ctx, nth(1), Refused, errSignature)
		})
	})
}

func TestBusyChainPutsNoMalformedEntryInDoubt(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		refused := r.traceRefusals()
		r.run(ctx, func() { r.submit(ctx, nil, nth(0)) })
		r.leap(ctx, 0, 8, op{Account: "b"}, op{Account: "c"}, op{Account: "d"})
		r.cfg.Ledger = stricter{}
		r.cfg.BlockAt, r.cfg.Limits.HistoryMax = r.blockAt, 2
		r.run(ctx, func() { r.expect(ctx, nth(0), Refused, errSignature) })
		require.True(t, refused[nth(0).id()])
	})
}

func TestProgressIsStoredOnlyWhileItIsNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		index Index
		keys  []string
	}{
		"no index": {nil, []string{"mempool-progress/points", "mempool-progress/ran/\x00\x00\x00\x00\x00\x00\x00\x00"}},
		"index":    {reachedIndex{fixedIndex{}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				r.cfg.Index = c.index
				r.run(ctx, func() {
					r.submit(ctx, nil, nth(0))
					r.forge(ctx, nth(0))
				})
				require.Equal(t, c.keys, r.keys("mempool-"))
				r.run(ctx, func() { r.leap(ctx, 0, r.cfg.K) })
				require.Equal(t, r.keys("mempool-progress/ended"), r.keys("mempool"), "only receipts stay")
			})
		})
	}
}

func TestRestartOnAnotherTipKeepsRefusalsCertain(t *testing.T) {
	for name, c := range map[string]struct{ back, added int }{"lost": {2, 0}, "equal fork": {1, 1}, "longer fork": {1, 3}} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				r.leap(ctx, 0, 8)
				r.run(ctx, func() {
					r.submit(ctx, nil, nth(0))
					r.leap(ctx, 0, 3, op{Account: "a"})
				})
				r.leap(ctx, c.back, c.added)
				r.run(ctx, func() { r.expect(ctx, nth(0), Refused, errNonce) })
			})
		})
	}
}

// buffering loses all batches that were only queued.
type buffering struct{ store.Store }

func (s buffering) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if d < store.Written {
		return store.DoneTicket(nil), nil
	}
	return s.Store.Apply(ctx, b, d)
}

func TestProgressSurvivesACrash(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		cfg := r.cfg
		cfg.Store = buffering{cfg.Store}
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
			if r.pool, err = Open(ctx, s, cfg); err != nil {
				return err
			}
			r.submit(ctx, nil, nth(0))
			for range 8 {
				r.forge(ctx)
			}
			r.forge(ctx, op{Account: "a"})
			return nil
		}))
		r.run(ctx, func() { r.expect(ctx, nth(0), Refused, errNonce) })
	})
}

func TestEntryReplacedDuringALongMoveIsInDoubt(t *testing.T) {
	paid, dearer := nth(1), op{Account: "a", Nonce: 1, Price: 99}
	for seed := range uint64(100) {
		withQueue(t, seed, Limits{}, func(ctx context.Context, r *queueRig) {
			r.leap(ctx, 0, 8)
			r.run(ctx, func() {
				r.submit(ctx, nil, paid)
				before := r.now.Load(ctx)
				require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					s.Go("replace", func(ctx context.Context) error {
						err := stm.Await(ctx, func(tx *stm.Tx) bool { return r.now.Get(tx) != before })
						_, _ = r.pool.Submit(ctx, dearer.raw()) // it is refused if the pool has moved already
						return err
					})
					r.leap(ctx, 0, 8, nth(0), paid)
					return nil
				}))
				r.expectDoubt(ctx, paid)
			})
			r.run(ctx, func() { // the entry may have left the journal
				require.Equal(t, Unknown, query(ctx, func(tx *stm.Tx) Status { return r.pool.Status(tx, paid.id()) }).Stage)
			})
		})
	}
}

// A crash before the review must not find points that vouch for a queued entry which has run.
func TestProgressWaitsForTheReviewOfTheQueue(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		var crashed *store.Memory
		r.cfg.Tracer = func(ctx context.Context, e Event) {
			if e.Move.To.BlockNo == 8 && crashed == nil { // the move is traced just before the review
				r.pause(ctx)
				crashed = r.cfg.Store.(*store.Memory).Reopen()
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(1))
			r.leap(ctx, 0, 8, nth(0), nth(1))
			r.pause(ctx)
			r.pause(ctx)
		})
		require.Len(t, r.keys(progressPointsKey), 1, "the review completes the progress")
		r.cfg.Store = crashed
		r.run(ctx, func() { r.expectDoubt(ctx, nth(1)) })
	})
}

func TestNewEntryInheritsNoMark(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.leap(ctx, 0, 8)
		r.run(ctx, func() {
			r.submit(ctx, nil, op{Account: "b"})
			r.forge(ctx, op{Account: "b"})
		})
		r.cfg.Index = reachedIndex{fixedIndex{}}
		r.run(ctx, func() { r.leap(ctx, 0, r.cfg.K) })
		r.cfg.Index = nil
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, op{Account: "a"})
		})
		r.run(ctx, func() { r.expect(ctx, nth(0), Refused, errNonce) })
	})
}

// A crash between two batches must not leave points whose marks are missing.
func TestProgressWaitsForAllMarks(t *testing.T) {
	old := []chain.Point{{Slot: 7}}
	for kind, first := range map[changeKind][]chain.Point{addEntry: nil, clearMark: nil, setMark: old, endEntry: old} {
		j := newJournal[op](store.NewMemory(), Limits{})
		require.NoError(t, j.loadProgress(nil, nil))
		j.progress.stored = old
		query(t.Context(), func(tx *stm.Tx) bool {
			j.usage.Set(tx, usage{count: batchOpsMax + 1})
			for range batchOpsMax + 1 {
				_, _ = j.queue.Put(tx, change[op]{&local[op]{item: &item[op]{}}, kind})
			}
			j.progress.checked.Set(tx, chain.NewFragment(genesis))
			return true
		})
		for _, want := range [][]chain.Point{first, {genesis.Point}} {
			next, err := stm.Atomically(t.Context(), j.take)
			require.NoError(t, err)
			require.Equal(t, want, next.points, "change of kind %d", kind)
		}
	}
}

// Only a new entry writes the transaction's bytes. Splitting other changes by them would delete the points in between.
func TestOnlyNewEntriesFillABatchByBytes(t *testing.T) {
	large := &local[op]{item: &item[op]{raw: make([]byte, batchBytesMax)}}
	for kind, want := range map[changeKind]int{addEntry: 1, clearMark: 3, setMark: 3, endEntry: 3} {
		j := newJournal[op](store.NewMemory(), Limits{})
		query(t.Context(), func(tx *stm.Tx) bool {
			for range 3 {
				_, _ = j.queue.Put(tx, change[op]{large, kind})
			}
			return true
		})
		next, err := stm.Atomically(t.Context(), j.take)
		require.NoError(t, err)
		require.Equal(t, want, len(next.changes), "change of kind %d", kind)
	}
}
