package mempool

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

type batchBank struct {
	bank
	sizes []int
}

func (b *batchBank) VerifyBatch(raws [][]byte) { b.sizes = append(b.sizes, len(raws)) }

func TestSubmitBatch(t *testing.T) {
	disk, ledger := store.NewMemory(), &batchBank{}
	cfg := newWorld(2).config(disk)
	cfg.Ledger, cfg.Limits = ledger, Limits{CountMax: 300, TxBytesMax: 100}
	raws := [][]byte{op{Account: "a", Bad: true}.raw(), op{Account: "a", Nonce: 5}.raw(), op{Account: "a", Pad: strings.Repeat("x", 100)}.raw()}
	for nonce := range 301 {
		raws = append(raws, op{Account: "a", Nonce: nonce}.raw())
	}
	failures := map[int]error{0: ErrMalformed, 1: ErrRefused, 2: ErrMalformed, 303: ErrFull}
	withPool(t, cfg, func(ctx context.Context, p *testPool) {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		require.ErrorIs(t, p.SubmitBatch(ended, raws)[3].Err, context.Canceled)

		receipts := p.SubmitBatch(ctx, raws)
		require.True(t, holds(disk, raws[302]), "the last accepted one is stored")
		for i, raw := range raws {
			require.Equal(t, chain.HashOf(raw), receipts[i].ID)
			require.ErrorIs(t, receipts[i].Err, failures[i], "transaction %d", i)
		}
	})
	require.Equal(t, []int{verifyMax - 1, len(raws) - verifyMax}, ledger.sizes, "all but the oversize one")
}

// expiring is the priced bank where no block can hold a transaction with the padding "late".
type expiring struct{ priced }

func (l expiring) Traits(o op) Traits {
	traits := l.priced.Traits(o)
	if o.Pad == "late" {
		traits.ExpiredFrom = 1
	}
	return traits
}

// A replacement that follows another in a batch takes a shorter way into the pool.
func TestBatchRefusesTheReplacementsThatSubmitRefuses(t *testing.T) {
	for pad, want := range map[string]error{"late": ErrRefused, strings.Repeat("x", 100): ErrMalformed} {
		withQueue(t, 1, Limits{TxBytesMax: 100}, func(ctx context.Context, r *queueRig) {
			r.cfg.Ledger = expiring{}
			r.run(ctx, func() {
				kept, dear := op{Account: "b", Price: 1}, op{Account: "a", Price: 50}
				bad := op{Account: "b", Price: 50, Pad: pad}
				r.submit(ctx, nil, nth(0), kept)
				r.submit(ctx, want, bad, op{Account: "c", Pad: pad})
				receipts := r.pool.SubmitBatch(ctx, [][]byte{dear.raw(), bad.raw()})
				require.NoError(t, receipts[0].Err)
				require.ErrorIs(t, receipts[1].Err, want)
				require.ElementsMatch(t, []op{dear, kept}, r.pending(ctx))
			})
		})
	}
}

func TestReplacementOfABatchMayBeUnderpricedOrArriveInABlock(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		first, included := op{Account: "a", Price: 50}, op{Account: "b", Price: 50}
		kept, underpriced := op{Account: "c", Price: 16}, op{Account: "c", Price: 17}
		r.cfg.Tracer = func(ctx context.Context, e Event) {
			if e.ID == first.id() { // the next move finds both the block and the batch's next bid
				r.forge(ctx, included)
			}
		}
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0), op{Account: "b"}, kept)
			receipts := r.pool.SubmitBatch(ctx, [][]byte{first.raw(), included.raw(), underpriced.raw()})
			require.NoError(t, receipts[0].Err)
			require.NoError(t, receipts[1].Err)
			require.ErrorIs(t, receipts[2].Err, ErrRefused)
			require.True(t, r.journaled(ctx, included))
			require.Equal(t, []op{kept, first}, r.pending(ctx))
			require.Equal(t, 5, query(ctx, r.pool.Stats).Local)
		})
	})
}

// impatient is a context that ends when it has been asked a number of times whether it has.
type impatient struct {
	context.Context
	cancel    func()
	questions int
}

func (c *impatient) Err() error {
	if c.questions--; c.questions < 0 {
		c.cancel()
	}
	return c.Context.Err()
}

func TestEachReplacementOfABatchGetsItsOwnReceiptWheneverTheBatchIsCancelled(t *testing.T) {
	ops := []op{{Account: "a", Price: 50}, {Account: "b", Price: 50}, {Account: "c", Price: purse + 1}, {Account: "b", Price: 51}}
	verdicts := []error{nil, nil, errFunds, errNonce}
	var raws [][]byte
	for _, o := range ops {
		raws = append(raws, o.raw())
	}
	for questions, cancelled := 0, true; cancelled; questions++ {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.run(ctx, func() {
				r.submit(ctx, nil, op{Account: "a"}, op{Account: "b"}, op{Account: "c"})
				inner, cancel := env.WithCancel(ctx)
				defer cancel()
				receipts := r.pool.SubmitBatch(&impatient{inner, cancel, questions}, raws)
				cancelled = inner.Err() != nil
				for i, receipt := range receipts {
					if !cancelled || !errors.Is(receipt.Err, context.Canceled) {
						require.ErrorIs(t, receipt.Err, verdicts[i], "transaction %d after %d questions", i, questions)
						require.Equal(t, verdicts[i] == nil, holds(r.cfg.Store, raws[i]))
					}
				}
			})
		})
	}
}
