package mempool

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/stm"
)

// leap rolls back some blocks and adds others, all in one move. The first new one holds ops.
func (r *queueRig) leap(ctx context.Context, back, added int, ops ...op) {
	path := query(ctx, func(tx *stm.Tx) []chain.Block { return r.path(tx, r.now.Get(tx).fragment.Tip()) })
	tip := genesis
	if n := len(path) - back; n > 0 {
		tip = path[n-1].Header.Tip()
	}
	var raws [][]byte
	for _, o := range ops {
		raws = append(raws, o.raw())
	}
	slots := 1 + len(r.blocks.Load(ctx)) // so that the block differs from all its rivals
	for range added {
		var err error
		tip, err = r.after(ctx, tip, slots, raws...)
		require.NoError(r.t, err)
		raws, slots = nil, 1
	}
	require.NoError(r.t, r.choose(ctx, tip, false))
	r.pause(ctx)
}

func TestRefusedEntryEndsAfterKBlocksOfAnyHistory(t *testing.T) {
	for name, c := range map[string]struct{ back, added, moves int }{
		"no fork":                    {0, 1, 3},
		"each move replaces the tip": {1, 2, 3},
		"a move beyond the fragment": {0, 4, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
				r.cfg.Limits.HistoryMax = 1
				r.run(ctx, func() {
					cheap, dear := nth(0), op{Account: "a", Price: 50}
					r.forge(ctx)
					r.submit(ctx, nil, cheap, dear)
					for range c.moves {
						require.True(t, r.journaled(ctx, cheap))
						r.leap(ctx, c.back, c.added)
					}
					require.False(t, r.journaled(ctx, cheap))
					require.Equal(t, 1, query(ctx, r.pool.Stats).Local)
					r.forge(ctx, op{Account: "b"}, op{Account: "c"})
					r.expect(ctx, cheap, Unknown, nil) // it leaves the history too
				})
			})
		})
	}
}

func TestRollbackReturnsAnOversizeTransactionOnlyFromTheJournal(t *testing.T) {
	padded := func(account string, n int) op { return op{Account: account, Pad: strings.Repeat("x", n)} }
	own, largest, oversize := padded("a", 101), padded("b", 100), padded("c", 101)
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() { r.submit(ctx, nil, own) })
		r.cfg.Limits.TxBytesMax = len(largest.raw())
		r.run(ctx, func() {
			r.forge(ctx, own, largest, oversize)
			r.leap(ctx, 1, 2)
			require.Equal(t, []op{own, largest}, r.pending(ctx))
			r.expect(ctx, oversize, Unknown, nil)
		})
	})
}

// pruning is a ledger whose old states, and those that Adopt has built on them, cannot be read.
type pruning struct {
	parted
	readable func(*book) bool
}

func (l pruning) Check(s *book, o op) (*book, error) {
	if !l.readable(s) {
		return s, ledger.ErrLocal
	}
	return l.parted.Check(s, o)
}

func TestEmptyPoolLetsGoOfOldStates(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		var newest *book
		r.cfg.Ledger = pruning{readable: func(s *book) bool { return s == newest }}
		r.run(ctx, func() {
			for i := range 5 {
				r.forge(ctx, op{Account: fmt.Sprint(i)})
			}
			newest = r.now.Load(ctx).state
			r.submit(ctx, nil, nth(0))
		})
	})
}

// Otherwise one small transaction would keep its whole block in memory.
func TestReturnedTransactionSharesNoBytesWithItsBlock(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		inBlock := nth(0).raw()
		r.cfg.Ledger = teeming{txs: [][]byte{inBlock}}
		r.run(ctx, func() {
			r.forge(ctx)
			r.leap(ctx, 1, 0)
			clear(inBlock)
			raw, _ := query2(ctx, func(tx *stm.Tx) ([]byte, bool) { return r.pool.Bytes(tx, nth(0).id()) })
			require.Equal(t, nth(0).raw(), raw)
		})
	})
}

// The selection may move again while the pool reads the blocks that it has skipped.
func TestSkippedBlockOfAnotherChainIncludesNothing(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.leap(ctx, 0, 8, nth(0))
		other := query(ctx, func(tx *stm.Tx) []chain.Block { return r.path(tx, r.now.Get(tx).fragment.Tip()) })
		r.leap(ctx, 8, 0)
		r.cfg.BlockAt = func(_ context.Context, n chain.BlockNo) (chain.Block, error) { return other[n-1], nil }
		r.run(ctx, func() {
			r.submit(ctx, nil, nth(0))
			r.leap(ctx, 0, 8)
			r.expect(ctx, nth(0), Pending, nil)
		})
	})
}

func TestOnlyTheJournalEntriesOfALostBlockReturnInTheirOrder(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.run(ctx, func() {
			ops := []op{{Account: "b"}, {Account: "c"}, {Account: "d"}}
			r.submit(ctx, nil, nth(0), ops[2], ops[0], ops[1])
			r.forge(ctx, ops[0], ops[1], op{Account: "a"})
			r.forge(ctx, ops[2])
			require.NoError(t, r.choose(ctx, genesis, true))
			r.pause(ctx)
			require.Equal(t, append(ops, nth(0)), r.pending(ctx), "the refused entry comes last")
		})
	})
}
