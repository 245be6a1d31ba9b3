package chainsel

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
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
