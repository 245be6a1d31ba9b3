package mempool

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/cell"
)

// idlePool opens a pool of the sequenced bank, without tasks.
func idlePool(t *testing.T) (*testPool, *syncer[any, any]) {
	_, cfg := pricedConfig(Limits{CountMax: 10})
	cfg.Ledger = sequenced{fail: func() error { return nil }}
	p, sync, err := openIdle(t.Context(), cfg)
	require.NoError(t, err)
	return p, sync
}

// parsed returns the admission of a local transaction, stopped after Parse.
func parsed(t *testing.T, p *testPool, o op) *admission[any, any] {
	a := &admission[any, any]{p: poolOf(p), id: o.id(), size: len(o.raw()), own: true}
	require.NoError(t, a.parse(o.raw(), genesis))
	return a
}

func TestTransactionThatLosesEveryRaceIsStillChecked(t *testing.T) {
	ctx, cfg := t.Context(), newWorld(3).config(store.NewMemory())
	var p *testPool
	races, overtaking := 0, false
	cfg.Ledger = racing{func() {
		inTransaction := strings.Contains(string(debug.Stack()), "synod/stm.")
		if overtaking || races > optimistMax {
			return
		}
		require.Equal(t, races == optimistMax, inTransaction, "race %d", races)
		overtaking = true
		overtaken := make(chan error)
		go func() {
			_, err := admit(ctx, p, nth(races))
			overtaken <- err
		}()
		require.NoError(t, <-overtaken)
		overtaking = false
		races++
	}}
	traced := 0
	cfg.Tracer = func(_ context.Context, e Event) {
		if e.Stage == Pending {
			traced++
		}
	}
	for price, want := range map[int]struct {
		err     error
		pending int
	}{purse: {nil, optimistMax + 2}, purse + 1: {errFunds, optimistMax + 1}} {
		var err error
		p, _, err = openIdle(ctx, cfg)
		require.NoError(t, err)
		races, traced = 0, 0
		_, err = admit(ctx, p, op{Account: "b", Price: price})
		require.ErrorIs(t, err, want.err)
		require.Equal(t, want.pending, query(ctx, p.Stats).Count)
		require.Equal(t, want.pending, traced)
		nonce, _ := query(ctx, p.Snapshot).State.of("a")
		require.Equal(t, races, nonce, "the state holds all that were faster")
	}
}

func TestQueueTakesNothingTwiceOrAfterTheEnd(t *testing.T) {
	ctx := t.Context()
	p, _ := idlePool(t)
	_, _, err := parsed(t, p, nth(1)).enqueue(ctx, ErrEarly)
	require.NoError(t, err)
	_, _, err = parsed(t, p, nth(1)).enqueue(ctx, ErrEarly)
	require.ErrorIs(t, err, errAgain)
	poolOf(p).close(ctx, nil)
	_, _, err = parsed(t, p, nth(2)).enqueue(ctx, ErrEarly)
	require.ErrorIs(t, err, errAgain)
	require.Equal(t, 1, query(ctx, p.Stats).Queued)
}

func TestNoReplacementIsPostedForItselfOrAfterTheEnd(t *testing.T) {
	ctx := t.Context()
	p, _ := idlePool(t)
	top := op{Account: "b", Price: -1}
	require.EqualValues(t, uint64(math.MaxUint64), priced{}.Traits(top).Value, "the one value that outbids itself")
	for _, o := range []op{nth(0), top} {
		_, err := admit(ctx, p, o)
		require.NoError(t, err)
	}
	posts := func(o op) bool { return parsed(t, p, o).postReplacement(ctx, o.raw(), nil) }
	require.False(t, posts(top))
	require.True(t, posts(op{Account: "a", Price: 50}))
	dearer, others := op{Account: "a", Price: 51}, []*admission[any, any]{parsed(t, p, op{Account: "a", Price: 50}), parsed(t, p, top)}
	require.False(t, parsed(t, p, dearer).postReplacement(ctx, dearer.raw(), others), "an earlier one of its batch bids for the place")
	poolOf(p).close(ctx, nil)
	require.False(t, posts(op{Account: "a", Price: 60}))
}

func TestAnswerToABidReturnsItsRoomInTheJournal(t *testing.T) {
	for name, c := range map[string]struct {
		in            bool
		refused, want error
	}{
		"refused":               {false, errFunds, errFunds},
		"no room":               {false, fmt.Errorf("for another: %w", ErrFull), ErrFull},
		"came another way":      {false, nil, errAgain},
		"journaled by its twin": {true, nil, nil},
	} {
		ctx := t.Context()
		p, sync := idlePool(t)
		_, err := admit(ctx, p, nth(0))
		require.NoError(t, err)
		before, a := query(ctx, p.Stats), parsed(t, p, nth(0))
		a.bid = &bid[any]{a.item, true, cell.NewPromise[*local[any]]()}
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			err := a.p.journal.reserve(tx, a.size)
			sync.answer(tx, a.bid, c.in, c.refused)
			return err
		}))
		a.p.close(ctx, nil) // an answer still counts
		_, err = a.outcome(ctx)
		require.Equal(t, c.want, err, name)
		require.Equal(t, before, query(ctx, p.Stats), name)
	}
}

func TestArrivalDuringAMoveCanGiveWay(t *testing.T) {
	p, sync := idlePool(t)
	base := poolOf(p).content.Load(t.Context())
	stays, goes := parsed(t, p, op{Account: "a"}), parsed(t, p, op{Account: "b"})
	m := &move[any, any]{target: target[any]{state: base.state}, gone: map[chain.Hash]error{goes.id: ErrFull}, first: true}
	q := sync.pass(m, base, []slot[any]{{1, stays.item}, {2, goes.item}})
	require.Equal(t, stays.item.size(), q.size)
}

func TestJournalBoundsItsBytes(t *testing.T) {
	withQueue(t, 1, Limits{BytesMax: 2 * len(nth(0).raw())}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0), nth(1))
			r.forge(ctx, nth(0), nth(1))
			require.Empty(t, r.pending(ctx))
			r.submit(ctx, nil, nth(2)) // in the spare place
			r.submit(ctx, ErrFull, nth(3))
			r.forge(ctx, nth(2))
			for range r.k {
				r.forge(ctx)
			}
			r.submit(ctx, nil, nth(3), nth(4))
		})
	})
}

func TestFullLaneIsNamedAsTheCause(t *testing.T) {
	withPool(t, newWorld(3).config(store.NewMemory()), func(ctx context.Context, p *testPool) {
		var err error
		for nonce := 0; err == nil; nonce++ {
			err = p.Lane("peer").Offer(ctx, op{Account: "a", Nonce: nonce}.raw())
		}
		require.ErrorIs(t, err, ErrFull)
		require.ErrorContains(t, err, "of this lane")
		require.ErrorIs(t, p.Lane("peer").Offer(ctx, op{Bad: true}.raw()), ErrFull, "it costs no check of a signature")
	})
}

func TestLocalTransactionsExpireSoonerFromACrowdedQueue(t *testing.T) {
	l := &Limits{QueueMax: 10, LocalMax: 8, QueueBytesMax: 100, BytesMax: 200, LocalQueueAgeMax: 50, CrowdedQueueAgeMax: 5}
	for size, want := range map[share]int{{count: 4, bytes: 50}: 50, {count: 5, bytes: 50}: 5, {count: 4, bytes: 51}: 5} {
		require.Equal(t, want, gaps[any]{size: size}.localAgeMax(l), "%v", size)
	}
}

// dated is the sequenced bank where the price is the slot from which a transaction is expired.
type dated struct{ sequenced }

func (dated) Traits(o op) Traits { return Traits{ExpiredFrom: chain.Slot(o.Price)} }

func TestTransactionMustOutliveTheNextSlot(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Ledger = dated{r.cfg.Ledger.(sequenced)}
		r.run(ctx, func() {
			r.forge(ctx)
			r.submit(ctx, errTooLate, op{Account: "a", Price: 2}, op{Account: "a", Nonce: 1, Price: 2}, op{Account: "a", Price: 1})
			r.submit(ctx, errNonce, op{Account: "a", Nonce: 20, Price: 2})
			r.submit(ctx, nil, op{Account: "a", Price: 3})
			r.submit(ctx, errNonce, op{Account: "a", Price: 2})
		})
	})
}

func TestRefusalNamesItsTransaction(t *testing.T) {
	p, _ := idlePool(t)
	var refused *RefusedError
	require.ErrorAs(t, p.Offer(t.Context(), nth(20).raw()), &refused)
	require.Equal(t, nth(20).id(), refused.ID)
}

// The pool has no tasks here, so the test plays the part of the one that moves and promotes.
func TestAdmissionWaitsForAHeldMoveAndOnceForEarlierPromotions(t *testing.T) {
	errWaiting := errors.New("still waiting")
	for _, want := range []error{errNonce, ErrClosed} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			idle, sync, err := openIdle(ctx, r.cfg)
			require.NoError(t, err)
			p, result := poolOf(idle), errWaiting
			free := p.content.Load(ctx)
			held := *free
			held.hold = true
			p.content.Store(ctx, &held)
			require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				start := func(o op) {
					result = errWaiting
					s.Go("client", func(ctx context.Context) error {
						_, result = admit(ctx, idle, o)
						return nil
					})
				}
				expect := func(want error) {
					r.pause(ctx)
					require.ErrorIs(t, result, want)
				}
				start(nth(0))
				expect(errWaiting)
				p.content.Store(ctx, free)
				expect(nil)

				p.progress.Store(ctx, promotions{requested: 2})
				start(nth(20))
				expect(errWaiting)
				p.progress.Store(ctx, promotions{requested: 3})
				sync.requested = 1
				require.NoError(t, sync.promote(ctx, nil))
				expect(errWaiting)
				if want == ErrClosed {
					p.close(ctx, nil)
				} else {
					sync.requested = 2
					require.NoError(t, sync.promote(ctx, nil))
				}
				expect(want)
				return nil
			}))
		})
	}
}

// The gap before a queued transaction has just been filled.
func TestOnlyAValidTransactionReplacesOneThatAwaitsPromotion(t *testing.T) {
	ctx := t.Context()
	p, _ := idlePool(t)
	require.NoError(t, p.Offer(ctx, nth(1).raw()))
	require.NoError(t, p.Offer(ctx, nth(0).raw()))
	peers := parsed(t, p, op{Account: "a", Nonce: 1})
	peers.own = false
	_, err := peers.enter(ctx, peers.p.content.Load(ctx))
	require.ErrorIs(t, err, errRival)

	invalid := parsed(t, p, op{Account: "a", Nonce: 1, Price: purse + 1})
	_, _, err = invalid.enqueue(ctx, ErrFull)
	require.ErrorIs(t, err, ErrFull)
}

func TestLocalFailureAtTheQueueIsNotTakenForAFullPool(t *testing.T) {
	_, cfg := pricedConfig(Limits{CountMax: 10})
	cfg.Ledger = sequenced{fail: func() error { return ledger.ErrLocal }}
	p, _, err := openIdle(t.Context(), cfg)
	require.NoError(t, err)
	_, _, err = parsed(t, p, nth(1)).enqueue(t.Context(), ErrFull)
	require.ErrorIs(t, err, ledger.ErrLocal)
}

func TestLocalFailureOfParseIsNoVerdict(t *testing.T) {
	_, cfg := pricedConfig(Limits{CountMax: 10})
	cfg.Ledger = unableToParse{}
	p, _, err := openIdle(t.Context(), cfg)
	require.NoError(t, err)
	_, submitted := p.Submit(t.Context(), nth(0).raw())
	for _, err := range []error{submitted, p.Offer(t.Context(), nth(0).raw())} {
		require.ErrorIs(t, err, ledger.ErrLocal)
		require.NotErrorIs(t, err, ErrMalformed)
	}
}

func TestClosedPoolNamesItsFirstCauseAndKeepsWhatIsDurable(t *testing.T) {
	ctx := t.Context()
	p, _ := idlePool(t)
	entry, err := admit(ctx, p, nth(0))
	require.NoError(t, err)
	poolOf(p).close(ctx, store.ErrFailed)
	poolOf(p).close(ctx, context.Canceled)
	require.ErrorIs(t, poolOf(p).awaitDurable(ctx, entry), store.ErrFailed)
	require.NoError(t, poolOf(p).journal.commit(ctx, []change[any]{{entry, addEntry}}, nil))
	require.NoError(t, poolOf(p).awaitDurable(ctx, entry))
}
