package mempool

import (
	"context"
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestOwnPaymentThatHasRunIsNeverRefused(t *testing.T) {
	for name, blocks := range map[string]int{"included": 1, "in doubt": 8} {
		withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
			r.cfg.Limits.HistoryMax = 1
			paid, failed, foreign := nth(0), op{Account: "b"}, op{Account: "c"}
			check := func() {
				require.Zero(t, r.status(ctx, paid), name)
				_, err := r.pool.Submit(ctx, paid.raw())
				require.ErrorIs(t, err, ErrUnsure, name)
				require.NotErrorIs(t, err, ErrRefused, name)
				require.ErrorIs(t, r.pool.SubmitBatch(ctx, [][]byte{paid.raw()})[0].Err, ErrUnsure, name)
				r.offer(ctx, "peer", ErrRefused, paid)
				r.submit(ctx, ErrRefused, failed, foreign)
			}
			r.run(ctx, func() {
				r.submit(ctx, nil, failed)
				r.forge(ctx, op{Account: "b", Price: 1}, foreign)
				r.leap(ctx, 0, r.k)
				r.submit(ctx, nil, paid)
				r.leap(ctx, 0, blocks, paid)
				for nonce := range r.k + 1 {
					r.forge(ctx, op{Account: "d", Nonce: nonce})
				}
				check()
			})
			r.run(ctx, check)
		})
	}
}

// The pool can forget a record before the journal's task has written its receipt.
func TestReceiptCountsBeforeItIsWritten(t *testing.T) {
	p, _, err := openIdle(t.Context(), newWorld(3).config(store.NewMemory()))
	require.NoError(t, err)
	j, o := poolOf(p).journal, op{Bad: true}
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		j.keepReceipt(tx, &local[any]{item: &item[any]{id: o.id()}})
		return nil
	}))
	require.True(t, j.receipts.mayHave(t.Context(), o.id()))
	next, err := stm.Atomically(t.Context(), j.take)
	require.NoError(t, err)
	require.NoError(t, j.commit(t.Context(), next.changes, next.points))
	require.Zero(t, j.receipts.unwritten.Load(t.Context()).Len())
	require.True(t, j.receipts.mayHave(t.Context(), o.id()))
	require.False(t, j.receipts.mayHave(t.Context(), nth(0).id()))
	require.NoError(t, j.store.Close())
	require.True(t, j.receipts.mayHave(t.Context(), nth(0).id()), "a failed read proves nothing")
}

// addReceipts writes one batch of receipts, as a pool does that has just started and keeps that many.
func addReceipts(t *testing.T, s store.Store, most uint64, ids ...chain.Hash) *receipts {
	r, err := loadReceipts(s)
	require.NoError(t, err)
	r.most = most
	batch := new(store.Batch)
	require.NoError(t, r.add(batch, ids))
	ticket, err := s.Apply(t.Context(), batch, store.Visible)
	require.NoError(t, err)
	require.NoError(t, ticket.Wait(t.Context()))
	return r
}

func TestOnlyTheNewestReceiptsStay(t *testing.T) {
	s := store.NewMemory()
	for _, c := range []struct{ added, kept []chain.Hash }{
		{[]chain.Hash{{1}, {2}}, []chain.Hash{{1}, {2}}},
		{[]chain.Hash{{3}, {2}}, []chain.Hash{{2}, {3}}},
		{[]chain.Hash{{4}}, []chain.Hash{{2}, {3}, {4}}},
		{[]chain.Hash{{3}, {5}}, []chain.Hash{{3}, {4}, {5}}},
	} {
		r := addReceipts(t, s, 3, c.added...)
		var kept []chain.Hash
		for i := range byte(6) {
			if r.mayHave(t.Context(), chain.Hash{i}) {
				kept = append(kept, chain.Hash{i})
			}
		}
		require.Equal(t, c.kept, kept)
	}
	require.Len(t, all(s), 2*3+1)
}

func TestPortableReceiptsKeepTheirForm(t *testing.T) {
	s := store.NewMemory()
	addReceipts(t, s, receiptsMax, chain.Hash([]byte("0123456789abcdefghijklmnopqrstuv")))
	stored := map[string]string{}
	for key, value := range all(s) {
		stored[key] = hex.EncodeToString([]byte(value))
	}
	require.Equal(t, map[string]string{
		"mempool-progress/ended/0123456789abcdefghij":                   "0000000000000000",
		"mempool-progress/ended-order/\x00\x00\x00\x00\x00\x00\x00\x00": "303132333435363738396162636465666768696a",
		"mempool-progress/ended-count":                                  "0000000000000001",
	}, stored)
}

func TestPoolWithAnIndexWritesNoReceipts(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.cfg.Index, r.cfg.Final = reachedIndex{fixedIndex{}}, true
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.forge(ctx, nth(0))
		})
		require.Empty(t, r.keys("mempool"))
	})
}
