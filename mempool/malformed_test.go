package mempool

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// wary is the stricter bank, and fails a test if it gets a transaction that it has not parsed.
type wary struct {
	stricter
	t *testing.T
}

func (l wary) Check(s *book, o op) (*book, error) {
	require.NotEqual(l.t, "a", o.Account)
	return l.stricter.Check(s, o)
}

func (l wary) Traits(o op) Traits {
	require.NotEqual(l.t, "a", o.Account)
	return Traits{}
}

func TestUnparsedEntryStaysForKBlocksOutsideTheLimits(t *testing.T) {
	for blocks, want := range map[int]Stage{2: Pending, 3: Unknown} {
		withQueue(t, 1, Limits{LocalMax: 1}, func(ctx context.Context, r *queueRig) {
			earlier := r.cfg.Ledger
			r.run(ctx, func() { r.submit(ctx, nil, nth(0)) })
			r.cfg.Ledger = wary{t: t}
			r.run(ctx, func() {
				r.expect(ctx, nth(0), Refused, ErrMalformed)
				require.Zero(t, query(ctx, r.pool.Stats).Local)
				r.submit(ctx, nil, op{Account: "b"})
				r.forge(ctx, nth(0))
				r.leap(ctx, 1, blocks)
				require.Equal(t, 1, query(ctx, r.pool.Stats).Local)
			})
			r.cfg.Ledger = earlier
			r.run(ctx, func() {
				r.expect(ctx, nth(0), want, nil)
				r.expect(ctx, op{Account: "b"}, Pending, nil)
			})
		})
	}
}

// The entry runs before or while the stricter release does, and its block is beyond K at the next start.
func TestUnparsedEntryThatHasRunIsNeverRefused(t *testing.T) {
	for _, before := range []bool{true, false} {
		for _, goesBack := range []bool{true, false} {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				earlier, paid, failed := r.cfg.Ledger, nth(0), nth(1)
				block := []op{paid, {Account: "a", Nonce: 1}}
				r.run(ctx, func() { r.submit(ctx, nil, paid, failed) })
				if before {
					r.forge(ctx, block...)
				}
				r.cfg.Ledger, r.cfg.Limits.HistoryMax = wary{t: t}, 1
				r.run(ctx, func() {
					if !before {
						r.forge(ctx, block...)
					}
					r.forge(ctx, op{Account: "b"})
					r.submit(ctx, ErrUnsure, paid)
					r.submit(ctx, ErrMalformed, failed)
				})
				r.leap(ctx, 0, r.k)
				if goesBack {
					r.cfg.Ledger = earlier
				}
				r.cfg.Limits.HistoryMax = 100
				r.run(ctx, func() {
					r.expectDoubt(ctx, paid)
					require.Equal(t, Refused, r.status(ctx, failed).Stage)
				})
			})
		}
	}
}
