package mempool

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// unsynced loses all batches that were not synced, as a power failure does.
type unsynced struct{ store.Store }

func (s unsynced) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if d < store.Durable {
		return store.DoneTicket(nil), nil
	}
	return s.Store.Apply(ctx, b, d)
}

func TestSubmittedTransactionSurvivesAPowerFailure(t *testing.T) {
	disk := store.NewMemory()
	cfg := newWorld(3).config(unsynced{disk})
	cfg.Final = true
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		require.NoError(t, p.Offer(ctx, nth(0).raw())) // a peer has brought it first
		for _, o := range []op{nth(0), nth(1)} {
			_, err := p.Submit(ctx, o.raw())
			require.NoError(t, err)
			require.True(t, holds(disk, o.raw()))
		}
	})
}

func TestOpenCountsTheJournalAndGoesOnAfterItsLastNumber(t *testing.T) {
	disk := store.NewMemory()
	put(t, disk, entryKey(2), nth(0).raw())
	put(t, disk, entryKey(7), nth(1).raw())
	withPool(t, newWorld(3).config(disk), func(ctx context.Context, p *testPool) {
		require.Equal(t, 2*len(nth(0).raw()), query(ctx, p.Stats).LocalBytes)
		_, err := p.Submit(ctx, nth(2).raw())
		require.NoError(t, err)
	})
	require.Equal(t, string(nth(2).raw()), all(disk)[entryKey(8)])
}

// unreadable fails to read the keys with a prefix.
type unreadable struct {
	store.Store
	prefix string
}

func (s unreadable) Get(key []byte) ([]byte, error) {
	if strings.HasPrefix(string(key), s.prefix) {
		return nil, store.ErrFailed
	}
	return s.Store.Get(key)
}

func (s unreadable) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	if strings.HasPrefix(string(from), s.prefix) {
		return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, store.ErrFailed) }
	}
	return s.Store.Scan(from, to)
}

// failsToOpen returns the error of Open.
func failsToOpen(t *testing.T, cfg Config[*book, op]) error {
	return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		p, err := Open(ctx, s, cfg)
		require.Nil(t, p)
		return err
	})
}

func TestOpenFailsIfTheStoreCannotBeRead(t *testing.T) {
	for _, c := range []struct {
		prefix string
		index  Index
	}{{prefix, nil}, {progressPointsKey, nil}, {progressMarkPrefix, nil}, {progressPointsKey, fixedIndex{}}} {
		cfg := newWorld(3).config(unreadable{store.NewMemory(), c.prefix})
		cfg.Index = c.index
		require.ErrorIs(t, failsToOpen(t, cfg), store.ErrFailed, c.prefix)
	}
}

// unableToParse fails for a reason of its own machine.
type unableToParse struct{ bank }

func (unableToParse) Parse([]byte) (op, error) { return op{}, ledger.ErrLocal }

func TestOpenFailsAndDropsNothingForABadKeyOrALocalFailure(t *testing.T) {
	for key, cause := range map[string]error{
		prefix + "short":                 errKey,
		progressMarkPrefix + "short":     errKey,
		progressMarkPrefix + "very long": errKey,
		entryKey(0):                      ledger.ErrLocal,
	} {
		disk := store.NewMemory()
		put(t, disk, key, nth(0).raw())
		cfg := newWorld(3).config(disk)
		cfg.Ledger = unableToParse{}
		err := failsToOpen(t, cfg)
		require.ErrorIs(t, err, ErrCorrupt)
		require.ErrorIs(t, err, cause)
		require.ErrorContains(t, err, fmt.Sprintf("key %q: %v", key, cause))
		require.Contains(t, all(disk), key)
	}
}

func TestEveryEntryLeavesTheJournalExactlyOnce(t *testing.T) {
	for _, final := range []bool{false, true} {
		withQueue(t, 1, Limits{CountMax: 2 * portion}, func(ctx context.Context, r *queueRig) {
			r.cfg.Final = final
			r.run(ctx, func() {
				var ops []op
				for i := range portion + 1 {
					ops = append(ops, op{Account: fmt.Sprint(i)})
				}
				ops = append(ops, op{Account: "a", Price: 50})
				r.submit(ctx, nil, nth(0))
				r.submit(ctx, nil, ops...)
				r.forge(ctx, ops...)
				r.leap(ctx, 0, r.k)
				stats := query(ctx, r.pool.Stats)
				require.Zero(t, stats.Local)
				require.Zero(t, stats.LocalBytes)
			})
			require.Equal(t, r.keys("mempool-progress/ended"), r.keys("mempool"), "only receipts stay")
		})
	}
}

func TestFinalBlockEndsNoUnrelatedEntry(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger, r.cfg.Final = bank{}, true // its transactions have no places
		r.run(ctx, func() {
			included := op{Account: "b"}
			r.submit(ctx, nil, nth(0), included)
			r.forge(ctx, op{Account: "a"}, included)
			require.NoError(t, r.pool.SubmitBatch(ctx, [][]byte{included.raw()})[0].Err)
			require.False(t, r.journaled(ctx, included))
			require.True(t, r.journaled(ctx, nth(0)))
		})
	})
}

func TestIncludedEntryIsNotTriedAgainWhileItsBlockStays(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			later := op{Account: "b"}
			r.submit(ctx, nil, nth(0), later)
			r.forge(ctx, op{Account: "a"})
			r.leap(ctx, 1, 1, nth(0)) // it was refused before
			block := r.tip(ctx)
			r.forge(ctx, later)
			require.NoError(t, r.choose(ctx, block, true))
			r.pause(ctx)
			r.expect(ctx, nth(0), Included, nil)
			r.expect(ctx, later, Pending, nil)
		})
	})
}

func TestRollbackWhileClosedClearsAMark(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, nth(0))
		})
		r.leap(ctx, 1, 1)
		r.run(ctx, func() { r.pause(ctx) })
		require.Empty(t, r.keys(progressMarkPrefix))
	})
}

func TestEntrySubmittedDuringItsRollbackStaysWhileItIsPending(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		var duringRead func()
		r.cfg.Block = func(ctx context.Context, at chain.Point) (chain.Block, error) {
			take(&duringRead)
			return r.block(ctx, at)
		}
		r.run(ctx, func() {
			r.forge(ctx, nth(0))
			duringRead = func() { r.submit(ctx, nil, nth(0)) }
			r.leap(ctx, 1, 1)
			r.pause(ctx)
			r.leap(ctx, 0, r.k)
			require.True(t, r.journaled(ctx, nth(0)))
		})
	})
}
