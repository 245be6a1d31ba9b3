package mempool

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/stm"
)

// lagBehind runs f on a pool of the sequenced ledger that reads no block. It counts the calls of Check.
func lagBehind(t *testing.T, f func(ctx context.Context, r *queueRig, cost func(read func()) int)) {
	withQueue(t, 1, Limits{CountMax: 1000}, func(ctx context.Context, r *queueRig) {
		checks := 0
		r.cfg.Ledger = sequenced{fail: func() error { checks++; return nil }}
		holdable(&r.cfg).Store(ctx, true)
		r.run(ctx, func() {
			f(ctx, r, func(read func()) int {
				before := checks
				read()
				return checks - before
			})
		})
	})
}

func TestStatusChecksOnlyWhatATransactionDependsOn(t *testing.T) {
	lagBehind(t, func(ctx context.Context, r *queueRig, cost func(func()) int) {
		statusCost := func(o op, stage Stage) int { return cost(func() { r.expect(ctx, o, stage, nil) }) }
		r.offer(ctx, "", nil, nth(0))
		for i := range 300 {
			r.offer(ctx, "", nil, op{Account: fmt.Sprint(i)})
		}
		r.offer(ctx, "", nil, nth(1), nth(2), nth(5))
		r.forge(ctx)
		require.Equal(t, 2, statusCost(nth(1), Pending))
		require.Zero(t, statusCost(nth(0), Pending), "readers share their verdicts")
		require.Equal(t, 4, statusCost(nth(5), Queued))
		for i := range 100 {
			require.Equal(t, 1, statusCost(op{Account: fmt.Sprint(i)}, Pending))
		}
		r.offer(ctx, "", nil, nth(3))
		require.Equal(t, 4, statusCost(nth(3), Pending), "it has come after the first reader")

		r.forge(ctx, nth(0))
		require.True(t, r.waits(ctx, nth(0)), "a verdict holds for one tip")
	})
}

func TestReadersOfOneLongRunShareThePreview(t *testing.T) {
	const run = 200
	lagBehind(t, func(ctx context.Context, r *queueRig, cost func(func()) int) {
		for nonce := range run {
			r.offer(ctx, "", nil, op{Account: "a", Nonce: nonce})
		}
		r.forge(ctx)
		require.LessOrEqual(t, cost(func() {
			for nonce := range run {
				r.expect(ctx, op{Account: "a", Nonce: nonce}, Pending, nil)
			}
		}), 2*run)
	})
}

// cosigned is the parted bank in which the account that Pad names pays the price too. A transaction
// without a price names no parts.
type cosigned struct{ parted }

func (cosigned) Traits(o op) Traits {
	if o.Price == 0 {
		return Traits{}
	}
	return Traits{Parts: []string{o.Account, o.Pad}}
}

func (l cosigned) Check(s *book, o op) (*book, error) {
	s, err := l.bank.Check(s, o)
	if err != nil {
		return nil, err
	}
	nonce, spent := s.of(o.Pad)
	if spent+o.Price > purse {
		return nil, errFunds
	}
	return &book{o.Pad, nonce, spent + o.Price, s}, nil
}

func TestCheckingOnlyDependenciesEqualsCheckingAll(t *testing.T) {
	invalid := 0
	for seed := range long.Seeds(40, 2000) {
		withQueue(t, seed, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Ledger = cosigned{}
			holdable(&r.cfg).Store(ctx, true)
			rand := env.Rand(ctx)
			account := func() string { return fmt.Sprint(rand.IntN(12)) }
			var ops []op
			r.run(ctx, func() {
				for round := range 4 {
					for range 6 {
						o := op{Account: account(), Pad: account(), Price: 5 * rand.IntN(80)}
						o.Nonce, _ = query(ctx, r.pool.Lagging().Snapshot).State.of(o.Account)
						if r.pool.Offer(ctx, o.raw()) == nil {
							ops = append(ops, o)
						}
					}
					if round%2 == 0 {
						r.forge(ctx, op{Account: fmt.Sprint(round), Price: 700})
					}
					o := ops[rand.IntN(len(ops))]
					isPending := query(ctx, func(tx *stm.Tx) bool { return statusOrWait(tx, r.pool, o) != nil })
					require.Equal(t, slices.Contains(ids(query(ctx, r.pool.Snapshot)), o.id()), isPending, "seed %d: %+v", seed, o)
					if !isPending {
						invalid++
					}
				}
			})
		})
	}
	require.Positive(t, invalid)
}
