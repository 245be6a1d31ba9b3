package chainsel

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"maps"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// shelf is a ledger.States in memory.
type shelf struct {
	saved *stm.Var[map[chain.BlockNo]tallied]
	fail  error
}

func (s shelf) edit(ctx context.Context, change func(map[chain.BlockNo]tallied)) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		all := maps.Clone(s.saved.Get(tx))
		change(all)
		s.saved.Set(tx, all)
		return nil
	})
}

func (s shelf) Save(ctx context.Context, at chain.Tip, x tallied) error {
	return s.edit(ctx, func(all map[chain.BlockNo]tallied) { all[at.BlockNo] = x })
}

func (s shelf) Load(ctx context.Context, at chain.Tip) (tallied, error) {
	return s.saved.Load(ctx)[at.BlockNo], s.fail
}

func (s shelf) Release(ctx context.Context, before chain.BlockNo) error {
	return s.edit(ctx, func(all map[chain.BlockNo]tallied) {
		maps.DeleteFunc(all, func(n chain.BlockNo, _ tallied) bool { return n < before })
	})
}

func TestPruning(t *testing.T) {
	blocks := counted(130)
	for _, mode := range []string{"encoded", "saved", "saved at the tip"} {
		t.Run(mode, func(t *testing.T) {
			cfg, _, _ := snapping(store.NewMemory())
			states := shelf{saved: stm.NewVar(map[chain.BlockNo]tallied{})}
			cfg.Retain, cfg.SaveTip = 50, mode == "saved at the tip"
			if mode != "encoded" {
				cfg.States = states
			}
			grow := func(ctx context.Context, c *Chain[tallied], to int) {
				for _, b := range blocks[query(ctx, c.Tip).BlockNo:to] {
					add(t, ctx, c, b)
					query(ctx, func(tx *stm.Tx) bool { tx.Check(c.Snapshot(tx).BlockNo+15 > b.Header.BlockNo()); return true })
				}
			}
			open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
				f, err := c.NewFollower(ctx)
				require.NoError(t, err)
				grow(ctx, c, 25)
				served, err := c.OpenSnapshot(ctx, 0)
				require.NoError(t, err)
				grow(ctx, c, 90)
				n := served.After.Header.BlockNo()
				if cfg.States != nil {
					require.Equal(t, n, query(ctx, c.Base).BlockNo, "an open snapshot keeps its blocks")
					require.Contains(t, states.saved.Load(ctx), n)
					require.NoError(t, served.State.(io.Closer).Close())
				}
				grow(ctx, c, 130)
				require.ErrorIs(t, stepError(ctx, f), ErrPruned)
				_, err = c.Block(ctx, blocks[70].Point())
				require.ErrorIs(t, err, ErrNotFound)
				require.Less(t, len(states.saved.Load(ctx)), 6)
			})
			open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
				require.Equal(t, 130, query(ctx, c.Selection).State.n)
				require.InDelta(t, 80, uint64(c.Oldest().BlockNo), 1)
				_, err := c.Block(ctx, blocks[80].Point())
				require.NoError(t, err)
			})
			states.fail = ledger.ErrLocal
			if cfg.States != nil {
				cfg.States = states
				_, _, err := newChain(t.Context(), cfg)
				require.ErrorIs(t, err, ledger.ErrLocal)
				require.NotErrorIs(t, err, disk.ErrCorrupt)
			}
		})
	}
}

func TestCheckLinkSeesParentAndState(t *testing.T) {
	cfg := config(store.NewMemory())
	cfg.CheckLink = func(parent, h *chain.Header, before tallied) error {
		if before.n == 2 && parent.Hash() == h.Prev() {
			return errBad
		}
		return nil
	}
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.ErrorIs(t, add(t, ctx, c, run(genesis, 3, "a")...).Err, errBad)
		require.EqualValues(t, 2, query(ctx, c.Tip).BlockNo)
	})
}

// watchedStore calls a function before it accepts a batch.
type watchedStore struct {
	store.Store
	before func(context.Context, *store.Batch)
}

func (s watchedStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	s.before(ctx, b)
	return s.Store.Apply(ctx, b, d)
}

// The transaction index and the proofs are pruned up to Base, in the same store.
func TestBaseMovesAfterTheDeletionIsQueued(t *testing.T) {
	var opened atomic.Pointer[Chain[tallied]]
	var deleted, early atomic.Int64
	headers := disk.Chain{}.Key('h', 0)[:len(disk.Prefix)+1]
	cfg, _, _ := snapping(watchedStore{store.NewMemory(), func(ctx context.Context, b *store.Batch) {
		for op := range b.Ops() {
			if number, ok := bytes.CutPrefix(op.Key, headers); ok && op.Delete {
				deleted.Add(1)
				if uint64(query(ctx, opened.Load().Base).BlockNo) > binary.BigEndian.Uint64(number) {
					early.Add(1)
				}
			}
		}
	}})
	cfg.Retain = 50
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		opened.Store(c)
		for _, b := range counted(100) {
			add(t, ctx, c, b)
			query(ctx, func(tx *stm.Tx) bool { tx.Check(c.Snapshot(tx).BlockNo+15 > b.Header.BlockNo()); return true })
		}
		query(ctx, func(tx *stm.Tx) bool { tx.Check(c.Base(tx).BlockNo >= 40); return true })
	})
	require.Positive(t, deleted.Load())
	require.Zero(t, early.Load())
}
