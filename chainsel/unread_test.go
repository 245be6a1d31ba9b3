package chainsel

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// unreadableKey is a store that fails every read of one key.
type unreadableKey struct {
	store.Store
	key []byte
}

func (u unreadableKey) Get(key []byte) ([]byte, error) {
	if bytes.Equal(key, u.key) {
		return nil, errBroken
	}
	return u.Store.Get(key)
}

func TestNextSnapshotSupplantsOneThatOpenCouldNotRead(t *testing.T) {
	blocks := counted(10)
	for name, c := range map[string]struct {
		jump    bool // to the block of the unread snapshot
		written []int
		want    []int
	}{
		"the readable one stays":     {written: []int{10}, want: []int{10, 2}},
		"unless it is written again": {written: []int{8, 10}, want: []int{10, 8}},
		"or a jump replaces it":      {jump: true, written: []int{10}, want: []int{10, 8}},
	} {
		t.Run(name, func(t *testing.T) {
			mem := store.NewMemory()
			cfg := begunAt(t, config(mem), blocks[:2])
			stepped(t, cfg, blocks[2:]...)
			saveAt(t, cfg, blocks[:8])
			cfg.Store = unreadableKey{mem, disk.Chain{}.ChunkKey(8, 0)}
			s := stepped(t, cfg)
			require.Equal(t, []int{8, 2}, snapshotsOf(t, mem))

			if c.jump {
				require.NoError(t, s.jump(t.Context(), compactSnapshot(blocks[:8])))
			}
			for _, n := range c.written {
				final := &snapshot[any]{tipOf(blocks[:n]), stateAfter(blocks[:n]), chain.BlockNo(n)}
				require.NoError(t, s.c.keeper.keep(t.Context(), final))
			}
			require.Equal(t, c.want, snapshotsOf(t, mem))
		})
	}
}

// savedAt configures a stored chain of counted blocks that begins at block 2, with more snapshots.
// The last one is of the tip.
func savedAt(t *testing.T, numbers ...int) (Config[tallied], *store.Memory) {
	mem, blocks := store.NewMemory(), counted(numbers[len(numbers)-1])
	cfg := begunAt(t, config(mem), blocks[:2])
	stepped(t, cfg, blocks[2:]...)
	cfg.RetainStates = len(blocks) // so that no snapshot supplants another
	for _, n := range numbers {
		saveAt(t, cfg, blocks[:n])
	}
	cfg.RetainStates = 0
	return cfg, mem
}

func TestLastSnapshotAfterAnEarlyStopKeepsTheOneThatOpenUsed(t *testing.T) {
	blocks := counted(10)
	for _, fault := range []string{"unreadable", "damaged"} {
		t.Run(fault, func(t *testing.T) {
			cfg, mem := savedAt(t, 3, 4)
			stepped(t, cfg, blocks[4:]...)
			for _, n := range []chain.BlockNo{3, 4} {
				if key := cfg.disk().ChunkKey(n, 0); fault == "damaged" {
					put(t, mem, key, nil)
				} else {
					cfg.Store = unreadableKey{cfg.Store, key}
				}
			}
			st := &faulty{Store: cfg.Store, how: refusedWrite}
			cfg.Store = st
			k := stepped(t, cfg).c.keeper
			require.Equal(t, []int{4, 3, 2}, snapshotsOf(t, mem))

			st.left = 2 // the chunk passes, and the manifest is refused, as it is after a stop
			require.ErrorIs(t, k.keep(t.Context(), &snapshot[any]{tipOf(blocks[:5]), stateAfter(blocks[:5]), 5}), errBroken)
			require.NoError(t, k.keep(t.Context(), &snapshot[any]{tipOf(blocks), stateAfter(blocks), 5}))
			require.Equal(t, []int{10, 2}, snapshotsOf(t, mem))
		})
	}
}

func TestJumpRightAfterOpenKeepsItsSnapshot(t *testing.T) {
	blocks := counted(8)
	for _, damaged := range []chain.BlockNo{7, 8} {
		cfg, mem := savedAt(t, int(damaged))
		stepped(t, cfg, blocks[damaged:]...)
		put(t, mem, cfg.disk().ChunkKey(damaged, 0), nil)
		s := stepped(t, cfg)
		require.NoError(t, s.jump(t.Context(), compactSnapshot(blocks)))
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
				err := s.c.keeper.start(ctx, scope, nil) // the jump has overtaken the task
				pause(t, ctx)
				return err
			})
		}).Err)
		tip, err := reopen(cfg)
		require.NoError(t, err, damaged)
		require.Equal(t, tipOf(blocks), tip)
	}
}

func TestFailedReadIsNotReportedAsAMissingState(t *testing.T) {
	cfg, mem := savedAt(t, 10)
	c := stepped(t, cfg).c
	for name, call := range map[string]func(n chain.BlockNo) error{
		"StateAt": func(n chain.BlockNo) error {
			_, _, err := c.stateAt(t.Context(), n)
			return err
		},
		"StoredState": func(n chain.BlockNo) error {
			_, _, err := StoredState(t.Context(), cfg, n)
			return err
		},
		"Rewind": func(n chain.BlockNo) error {
			_, err := Rewind(t.Context(), cfg, n, 10)
			return err
		},
	} {
		d := cfg.disk()
		for _, key := range [][]byte{d.Key('h', 2), d.Key('b', 2), d.ChunkKey(2, 0)} {
			cfg.Store = unreadableKey{mem, key}
			c.disk.Store = cfg.Store
			require.ErrorIs(t, call(1), ErrNotFound, name)
			err := call(3)
			require.ErrorIs(t, err, errBroken, name)
			require.NotErrorIs(t, err, ErrNotFound, name)
		}
	}
}

func TestSnapshotInDoubtDisplacesNoOther(t *testing.T) {
	blocks := counted(12)
	for name, doubt := range map[string]func(k *keeper[any], mem *store.Memory, n chain.BlockNo){
		"its header is unreadable": func(k *keeper[any], _ *store.Memory, n chain.BlockNo) {
			k.disk.Store = unreadableKey{k.disk.Store, k.disk.Key('h', n)} // so it may have been rolled back
		},
		"its manifest is damaged": func(k *keeper[any], mem *store.Memory, n chain.BlockNo) {
			put(t, mem, k.disk.Key('m', n), []byte("damaged"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, mem := savedAt(t, 3, 4)
			k := stepped(t, cfg, blocks[4:]...).c.keeper
			doubt(k, mem, 3)
			doubt(k, mem, 4)
			keep := func(n int, anchor chain.BlockNo) (left []int) {
				require.NoError(t, k.keep(t.Context(), &snapshot[any]{tipOf(blocks[:n]), stateAfter(blocks[:n]), anchor}))
				all, err := k.disk.Snapshots()
				require.NoError(t, err)
				for _, s := range all {
					left = append(left, int(s.At.BlockNo))
				}
				return left
			}
			require.Equal(t, []int{10, 4, 3, 2}, keep(10, 5))
			require.Equal(t, []int{12, 10}, keep(12, 12), "they go once others have taken their place")
		})
	}
}

// laterRules is a ledger that fails on the first block.
type laterRules struct{ err error }

func (l laterRules) Apply(s tallied, b chain.Block) (tallied, error) {
	if b.Header.BlockNo() == 1 {
		return s, l.err
	}
	return tally{}.Apply(s, b)
}

func TestFailedReadIsNotBlamedOnTheFirstBlocks(t *testing.T) {
	for _, refusal := range []error{errBad, ledger.ErrHalt} {
		mem, blocks := store.NewMemory(), counted(6)
		cfg := compact(config(mem))
		stepped(t, cfg, blocks...)
		saveAt(t, cfg, blocks[:4])
		cfg.Ledger = laterRules{refusal}
		_, _, err := StoredState(t.Context(), cfg, 5)
		require.NoError(t, err)

		cfg.Store = unreadableKey{mem, cfg.disk().ChunkKey(4, 0)}
		_, err = Rewind(t.Context(), cfg, 5, 6)
		require.ErrorIs(t, err, errBroken)
		require.NotErrorIs(t, err, ErrRejected)
		require.NotErrorIs(t, err, ledger.ErrHalt)
	}
}
