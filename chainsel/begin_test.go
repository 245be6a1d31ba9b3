package chainsel

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/storetest"
)

// offered is what a chain of 47 blocks, whose newest snapshot is of block 40, gives a fresh node.
func offered(t *testing.T, depth int) (s chain.Snapshot) {
	mem, _ := snapped(t)
	cfg, _, _ := snapping(mem)
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		var err error
		s, err = c.OpenSnapshot(ctx, depth)
		require.NoError(t, err)
		raw, err := io.ReadAll(s.State)
		require.NoError(t, err)
		require.Len(t, raw, int(s.Bytes))
		s.State = bytes.NewReader(raw)
	})
	return s
}

// A fresh node begins at a snapshot's block, goes on from there, and serves what it has; a restart finds it so.
func TestBegin(t *testing.T) {
	blocks := counted(80)
	s := offered(t, 7)
	require.Equal(t, blocks[39].Point(), s.After.Point())
	require.Len(t, s.Headers, 7)
	for i, h := range s.Headers {
		require.Equal(t, blocks[40+i].Point(), h.Point())
	}
	mem := store.NewMemory()
	cfg, _, applied := snapping(mem)
	cfg.Decode = committed
	require.NoError(t, Begin(t.Context(), cfg, s))
	require.ErrorContains(t, Begin(t.Context(), cfg, s), "already")
	for life, to := range []int{47, 47, 80, 80} {
		cfg.Store = cfg.Store.(*store.Memory).Reopen()
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			for n := int(query(ctx, c.Selection).Tip().BlockNo); n < to; n++ {
				require.Equal(t, Extended, add(t, ctx, c, blocks[n]).Verdict)
			}
			require.Equal(t, to, query(ctx, c.Selection).State.n, "life %d", life)
			begins(t, ctx, c, blocks)
			settled(t, ctx, c)
		})
	}
	require.Less(t, *applied, 80, "what is before block 40 is never applied")
}

// begins checks that a chain has its blocks from number 40 on, and says of the others that it has not.
func begins(t *testing.T, ctx context.Context, c *Chain[tallied], blocks []chain.Block) {
	for _, n := range []chain.BlockNo{0, 1, 39} {
		_, err := c.At(ctx, n)
		require.ErrorIs(t, err, ErrNotFound)
	}
	_, err := c.Block(ctx, blocks[38].Point())
	require.ErrorIs(t, err, ErrNotFound)
	for _, b := range blocks[39:45] {
		got, err := c.Block(ctx, b.Point())
		require.NoError(t, err)
		require.Equal(t, b.Body, got.Body)
	}
	f, err := c.NewFollower(ctx)
	require.NoError(t, err)
	defer f.Close(ctx)
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		step, err := f.Next(tx)
		require.NoError(t, err)
		require.Equal(t, blocks[40].Point(), step.To)
		_, ok := f.Intersect(tx, []chain.Point{genesis.Point, blocks[3].Point()})
		require.False(t, ok)
		_, ok = f.Intersect(tx, []chain.Point{blocks[3].Point(), blocks[39].Point()})
		require.True(t, ok)
		return nil
	}))
}

// TestBeginRefuses: what is not a snapshot leaves a store without a chain, in which the next attempt succeeds.
func TestBeginRefuses(t *testing.T) {
	mem := store.NewMemory()
	cfg, _, _ := snapping(mem)
	cfg.Decode = committed
	for name, spoil := range map[string]func(*chain.Snapshot, []byte) []byte{
		"another state": func(_ *chain.Snapshot, raw []byte) []byte { raw[7]++; return raw },
		"cut short":     func(_ *chain.Snapshot, raw []byte) []byte { return raw[:len(raw)-1] },
		"shorter than said": func(s *chain.Snapshot, raw []byte) []byte {
			s.Bytes--
			return raw
		},
		"another block": func(s *chain.Snapshot, raw []byte) []byte { s.After = counted(41)[40]; return raw },
		"another body":  func(s *chain.Snapshot, raw []byte) []byte { s.After.Body = []byte("n 38"); return raw },
	} {
		s := offered(t, 1)
		raw, err := io.ReadAll(s.State)
		require.NoError(t, err)
		s.State = bytes.NewReader(spoil(&s, raw))
		require.ErrorIs(t, Begin(t.Context(), cfg, s), ErrInvalid, name)
		require.False(t, holdsChain(t, mem))
	}
	full := errors.New("full")
	cfg.Store = failing{mem, full}
	err := Begin(t.Context(), cfg, offered(t, 1))
	require.ErrorIs(t, err, full)
	require.NotErrorIs(t, err, ErrInvalid, "the store is to blame")
	cfg.Store = mem
	require.NoError(t, Begin(t.Context(), cfg, offered(t, 1)))
}

func holdsChain(t *testing.T, mem *store.Memory) bool {
	_, found, err := disk.Chain{Store: mem, Genesis: genesis.Point.Hash}.Ends()
	require.NoError(t, err)
	return found
}

// TestBeginSurvivesCrashes: whichever operation the disk stops at, there is the whole beginning or none, and then another attempt succeeds.
func TestBeginSurvivesCrashes(t *testing.T) {
	whole, none := 0, 0
	for op := 1; ; op++ {
		stopped := false
		for _, effect := range []bool{false, true} {
			s := offered(t, 1)
			raw, err := io.ReadAll(s.State)
			require.NoError(t, err)
			r := sim.Run(uint64(op), func(ctx context.Context) error {
				var content *store.Memory
				err := registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
					d, err := storetest.NewSlow(ctx, scope, store.NewMemory())
					if err != nil {
						return err
					}
					d.StopAt, d.Effect, content = op, effect, d.Durable
					scope.Go("begin", func(ctx context.Context) error {
						cfg, _, _ := snapping(d)
						s.State = bytes.NewReader(raw)
						return errors.Join(Begin(ctx, cfg, s), errDone)
					})
					err = stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(d.Stopped.Get(tx)); return nil })
					stopped = stopped || err == nil
					return errors.Join(err, errDone)
				})
				if !errors.Is(err, errDone) {
					return err
				}
				cfg, _, _ := snapping(content)
				if holdsChain(t, content) {
					whole++
				} else {
					none++
					s.State = bytes.NewReader(raw)
					if err := Begin(ctx, cfg, s); err != nil {
						return err
					}
				}
				return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
					c, err := Open(ctx, scope, cfg)
					if err == nil {
						require.EqualValues(t, 40, query(ctx, c.Selection).Tip().BlockNo)
					}
					return err
				})
			})
			require.NoError(t, r.Err, "operation %d, effect %v", op, effect)
		}
		if !stopped {
			break
		}
	}
	t.Logf("%d crashes left nothing, %d all", none, whole)
	require.Greater(t, none, 3)
	require.Greater(t, whole, 1)
}

// TestBegunChainNeedsItsSnapshot: without the state that it began with there is nothing to go on from, and Open says so.
func TestBegunChainNeedsItsSnapshot(t *testing.T) {
	mem := store.NewMemory()
	cfg, _, _ := snapping(mem)
	require.NoError(t, Begin(t.Context(), cfg, offered(t, 1)))
	put(t, mem, disk.Chain{}.Key('m', 40), nil)
	_, err := reopen(cfg)
	require.ErrorIs(t, err, disk.ErrCorrupt)
	require.ErrorContains(t, err, "snapshots")
}
