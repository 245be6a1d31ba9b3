package chainsel

import (
	"bytes"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func TestSnapshotThatDoesNotDecodeReplacesNothing(t *testing.T) {
	ctx, blocks := t.Context(), counted(60)
	for name, c := range map[string]struct {
		retain int
		begun  bool
		want   []int
	}{
		"with Retain":           {retain: 5, want: []int{20, 10}},
		"begun from a snapshot": {begun: true, want: []int{20, 10}},
		"with all blocks":       {want: []int{50, 40}}, // Open can replay from the genesis
	} {
		mem := store.NewMemory()
		cfg, traced, _ := snapping(mem)
		cfg.Retain = c.retain
		cfg.Encode = func(s tallied) iter.Seq[[]byte] {
			if s.n > 20 {
				return slices.Values([][]byte{[]byte("cut short")})
			}
			return encodeTallied(s)
		}
		if c.begun {
			state := slices.Concat(slices.Collect(encodeTallied(stateAfter(blocks[:2])))...)
			require.NoError(t, Begin(ctx, cfg, chain.Snapshot{After: blocks[1], State: bytes.NewReader(state), Bytes: uint64(len(state))}))
		}
		s := stepped(t, cfg, blocks...)
		*traced = nil
		for n := 10; n <= 50; n += 10 {
			require.NoError(t, s.c.keeper.keepUnlessPassed(ctx, &snapshot[any]{tipOf(blocks[:n]), stateAfter(blocks[:n]), chain.BlockNo(n)}))
			require.NoError(t, s.prune(ctx))
		}
		end := &snapshot[any]{tipOf(blocks), stateAfter(blocks), 55}
		require.NoError(t, s.c.keeper.keep(ctx, end))
		require.Equal(t, append([]int{60}, c.want...), snapshotsOf(t, mem), name)
		if c.want[0] == 20 {
			require.Equal(t, []string{"unusable 30", "unusable 40", "unusable 50"}, outcomes(*traced), name)
			require.ErrorIs(t, (*traced)[0].Err, errBad, name)
			_, err := mem.Get(cfg.disk().ChunkKey(50, 0))
			require.ErrorIs(t, err, store.ErrNotFound, name)
		}
		tip, err := reopen(cfg)
		require.NoError(t, err, name)
		require.Equal(t, tipOf(blocks), tip, name)
	}
}

// If SnapshotEvery equals K, a run's first snapshot has the number of the one from the end of the previous run.
func TestSnapshotThatDoesNotDecodeLeavesNoManifestOverItsChunks(t *testing.T) {
	ctx, blocks, mem := t.Context(), counted(60), store.NewMemory()
	cfg, _, _ := snapping(mem)
	cfg.Retain = 5
	k := stepped(t, cfg, blocks...).c.keeper
	for _, n := range []int{10, 20} {
		require.NoError(t, k.keepUnlessPassed(ctx, &snapshot[any]{tipOf(blocks[:n]), stateAfter(blocks[:n]), chain.BlockNo(n)}))
	}
	require.NoError(t, k.keep(ctx, &snapshot[any]{tipOf(blocks[:30]), stateAfter(blocks[:30]), 25}))
	k.encode = func(any) iter.Seq[[]byte] { return slices.Values([][]byte{[]byte("cut short")}) }
	require.NoError(t, k.keepUnlessPassed(ctx, &snapshot[any]{tipOf(blocks[:30]), stateAfter(blocks[:30]), 30}))
	require.NoError(t, k.keep(ctx, &snapshot[any]{tipOf(blocks), stateAfter(blocks), 55}))
	require.Equal(t, []int{60, 20, 10}, snapshotsOf(t, mem), "a damaged snapshot must not count as one of the two final ones")
}

func TestFailedLoadDeletesOnlyTheManifestOfAMissingState(t *testing.T) {
	ctx, blocks := t.Context(), counted(20)
	for failure, want := range map[error][]int{errors.New("connection refused"): {10, 5}, fs.ErrNotExist: nil, store.ErrNotFound: nil} {
		cfg := saving()
		k := stepped(t, cfg, blocks...).c.keeper
		for _, n := range []int{5, 10} {
			require.NoError(t, k.keep(ctx, &snapshot[any]{tipOf(blocks[:n]), stateAfter(blocks[:n]), chain.BlockNo(n)}))
		}
		cfg.States = shelf{cfg.States.(shelf).saved, failure}
		require.NoError(t, stepped(t, cfg).c.keeper.dropUseless(ctx))
		require.Equal(t, want, snapshotsOf(t, cfg.Store.(*store.Memory)), failure)
	}
}
