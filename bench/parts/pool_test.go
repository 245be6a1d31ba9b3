//go:build unix

package parts

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const blockPayments = 100

// pooled is a chain with a mempool.
type pooled struct {
	chain *chainsel.Chain[nonces]
	pool  *mempool.Pool[nonces, payment]
	tip   chain.Tip
}

func openPooled(ctx context.Context, b *testing.B, s *registry.Scope) *pooled {
	c, db := openChain(ctx, b, s)
	return &pooled{chain: c, tip: genesis, pool: must(mempool.Open(ctx, s, mempool.Config[nonces, payment]{
		Ledger: ledger{}, Store: db, Selection: c.Selected, Block: c.Block, K: c.K(), BlockAt: c.BlockAt,
		Limits: mempool.Limits{CountMax: 1 << 20, LocalMax: 1 << 19},
	}))}
}

// extend adds a block with the next payments, and waits until the chain has selected it.
func (p *pooled) extend(ctx context.Context, payments int) {
	block := blockAfter(p.tip, payments)
	must(must(p.chain.AddBlock(ctx, block)).Wait(ctx))
	p.tip = block.Header.Tip()
}

// fill returns the payments of the next block, as a producer does.
func (p *pooled) fill(ctx context.Context) []mempool.Entry[payment] {
	var state nonces
	backlog := must(stm.Query(ctx, func(tx *stm.Tx) mempool.Backlog[nonces, payment] {
		_, state = p.chain.Selected(tx)
		tx.Check(p.pool.HasPending(tx))
		return p.pool.Backlog(tx)
	}))
	return backlog.FitEntries(p.tip, state, blockPayments*paymentBytes)
}

// awaitPool waits until the pool has moved to the chain's tip.
func (p *pooled) awaitPool(ctx context.Context) {
	check(stm.Await(ctx, func(tx *stm.Tx) bool { return p.pool.Lagging().Snapshot(tx).Tip == p.tip }))
}

// BenchmarkPool is the time from adding a block until the proposer has the payments of the next.
// The baseline first waits until the pool has checked all pending payments again.
func BenchmarkPool(b *testing.B) {
	for _, pending := range []int{3000, 30_000} {
		b.Run(fmt.Sprint("pending=", pending), func(b *testing.B) {
			scoped(b, func(ctx context.Context, s *registry.Scope) {
				p, offered := openPooled(ctx, b, s), 0
				turn := func(waitsForPool bool) cost {
					for ; offered < int(p.tip.BlockNo)*blockPayments+pending; offered++ {
						check(p.pool.Offer(ctx, rawPayment(offered)))
					}
					defer p.awaitPool(ctx) // so that the pool's work does not count in the next turn
					return measure(func() {
						p.extend(ctx, blockPayments)
						if waitsForPool {
							p.awaitPool(ctx)
						}
						require.Len(b, p.fill(ctx), blockPayments)
					})
				}
				var t turns
				for b.Loop() {
					t.baseline = append(t.baseline, turn(true))
					t.ours = append(t.ours, turn(false))
				}
				t.report(b, 1)
			})
		})
	}
}

// BenchmarkReceipts has fifty clients repeat payments that blocks have included. The pool remembers
// the block of the last 16,384, and has only a receipt for earlier ones.
func BenchmarkReceipts(b *testing.B) {
	const clients, submits = 50, 1000
	for _, included := range []int{30_000, 300_000} {
		b.Run(fmt.Sprint("included=", included), func(b *testing.B) {
			scoped(b, func(ctx context.Context, s *registry.Scope) {
				p, next := openPooled(ctx, b, s), 0
				submitNew := func() {
					share(submits, clients, func(_, i int) { must(p.pool.Submit(ctx, rawPayment(next+i))) })
					next += submits
				}
				for next < included {
					submitNew()
					p.extend(ctx, submits)
				}
				p.awaitPool(ctx)
				alternate(b, submits, func() {
					share(submits, clients, func(_, i int) {
						_, err := p.pool.Submit(ctx, rawPayment(i))
						if errors.Is(err, mempool.ErrRefused) {
							b.Errorf("payment %d has run, but the pool says: %v", i, err)
						}
					})
				}, submitNew)
			})
		})
	}
}
