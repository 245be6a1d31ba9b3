package disk_test

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

func TestRangesOfHeadersAtTheirExtremes(t *testing.T) {
	d := disk.Chain{Store: store.NewMemory()}
	write(d.Store, d.Move(0, 0, blocks(2), 0))
	_, headers, err := d.After(0, 0)
	require.NoError(t, err)
	require.Empty(t, headers)
	_, err = d.Headers(1, 3)
	require.ErrorIs(t, err, disk.ErrCorrupt, "only the last one is missing")
	_, err = d.Headers(1, math.MaxInt64)
	require.ErrorIs(t, err, disk.ErrCorrupt, "a damaged tip must not size an allocation")

	stranger := chain.NewHeader(chain.Fields{BlockNo: 1}, nil)
	write(d.Store, d.Move(0, 0, []chain.Block{{Header: stranger}}, 0))
	_, err = d.Headers(1, 2)
	require.ErrorIs(t, err, chain.ErrNotNext)
}

func TestFindRefusesTheHashOfABlockWithAnEarlierSlot(t *testing.T) {
	h := blocks(2)[1].Header
	_, found, err := storedChain(t).Find(h.Tip(), chain.Point{Slot: h.Slot() - 1, Hash: h.Hash()})
	require.NoError(t, err)
	require.False(t, found)
}

func TestSkipIsLikeReading(t *testing.T) {
	d := disk.Chain{Store: store.NewMemory()}
	state := make([]byte, 3*disk.ChunkBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(state) // never fails
	parts := 0
	w := d.StateWriter(chain.Tip{BlockNo: 1}, func(b *store.Batch) error {
		write(d.Store, b)
		parts++
		return nil
	})
	_, err := w.Write(state)
	require.NoError(t, err)
	snapshot := w.Finish()
	require.Equal(t, 3, parts, "no part is empty")

	for _, read := range []int{0, 5} {
		for _, skip := range []int{0, 3, disk.ChunkBytes, 2*disk.ChunkBytes + 1, len(state) - read, 2 * len(state)} {
			r := d.State(snapshot)
			_, err := io.ReadFull(r, make([]byte, read))
			require.NoError(t, err)
			err = r.(interface{ Skip(uint64) error }).Skip(uint64(skip))
			if read+skip > len(state) {
				require.ErrorIs(t, err, io.EOF)
				continue
			}
			require.NoError(t, err)
			rest, err := io.ReadAll(r)
			require.NoError(t, err)
			require.True(t, bytes.Equal(state[read+skip:], rest), "read %d, skip %d", read, skip)
		}
	}
}
