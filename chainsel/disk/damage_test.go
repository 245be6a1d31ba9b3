package disk_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// storedChain holds three blocks, with a snapshot and a staged body of the second, which is final.
func storedChain(t *testing.T) disk.Chain {
	d, all := disk.Chain{Store: store.NewMemory(), Genesis: chain.HashOf([]byte("genesis"))}, blocks(3)
	b := d.Move(0, 0, all, 2)
	w := d.StateWriter(all[1].Header.Tip(), func(part *store.Batch) error {
		write(d.Store, part)
		return nil
	})
	_, err := w.Write([]byte("state"))
	require.NoError(t, err)
	d.Keep(b, w.Finish())
	d.Stage(b, all[1])
	d.Finalize(b, all[1].Header.Tip())
	write(d.Store, b)
	return d
}

// readRecords returns the first error of the readers of a chain's records and headers.
func readRecords(d disk.Chain) error {
	if _, _, err := d.Ends(); err != nil {
		return err
	}
	if _, _, err := d.Finalized(); err != nil {
		return err
	}
	if _, err := d.AllStaged(); err != nil {
		return err
	}
	_, _, err := d.After(0, 3)
	return err
}

func TestDamagedRecordIsNamed(t *testing.T) {
	d, all := storedChain(t), blocks(3)
	require.NoError(t, readRecords(d))
	tip := all[2].Header.Tip()
	stranger := chain.NewHeader(chain.Fields{Slot: 4, BlockNo: 2, Prev: chain.Hash{1}}, nil)
	for _, c := range []struct {
		damage func(*store.Batch)
		want   string
	}{
		{func(b *store.Batch) { d.End(b, disk.Ends{Base: 3, Anchor: 2, Tip: tip}) }, "not a record"},
		{func(b *store.Batch) { d.End(b, disk.Ends{Anchor: 4, Tip: tip}) }, "not a record"},
		{func(b *store.Batch) { b.Put([]byte(disk.Prefix+"f"), make([]byte, 49)) }, "the record has 49 bytes"},
		{func(b *store.Batch) { b.Put(d.Key('v', 2), nil) }, "not the key of a staged body"},
		{func(b *store.Batch) { b.Put(append(d.Key('v', 2), make([]byte, 33)...), nil) }, "not the key of a staged body"},
		{func(b *store.Batch) { b.Put(d.Key('h', 2), all[2].Header.Bytes()) }, "it has number 3"},
		{func(b *store.Batch) { b.Put(d.Key('h', 2), stranger.Bytes()) }, chain.ErrNotNext.Error()},
	} {
		damaged, b := storedChain(t), new(store.Batch)
		c.damage(b)
		write(damaged.Store, b)
		err := readRecords(damaged)
		require.ErrorIs(t, err, disk.ErrCorrupt, c.want)
		require.ErrorContains(t, err, c.want)
	}
}

func TestFirstHeaderMustFollowTheGenesis(t *testing.T) {
	d := storedChain(t)
	d.Genesis = chain.Hash{1}
	_, _, err := d.After(0, 1)
	require.ErrorIs(t, err, disk.ErrCorrupt)
	require.ErrorIs(t, err, chain.ErrNotNext)
}

func TestSnapshotWithoutAChainIsNoEmptyStore(t *testing.T) {
	d, b := disk.Chain{Store: store.NewMemory()}, new(store.Batch)
	require.NoError(t, d.Empty())
	d.Keep(b, disk.Snapshot{At: blocks(1)[0].Header.Tip()})
	write(d.Store, b)
	require.ErrorIs(t, d.Empty(), disk.ErrCorrupt)
}

func TestSnapshotOfAnotherLengthOrNumberIsUnusable(t *testing.T) {
	readNewest := func(d disk.Chain) error {
		all, err := d.Snapshots()
		require.NoError(t, err)
		if all[0].Err != nil {
			return all[0].Err
		}
		_, err = io.ReadAll(d.State(all[0]))
		return err
	}
	d := storedChain(t)
	require.NoError(t, readNewest(d))
	manifest, err := d.Store.Get(d.Key('m', 2))
	require.NoError(t, err)
	for name, e := range map[string]store.Entry{
		"a longer manifest": {Key: d.Key('m', 2), Value: append(manifest, 0)},
		"a moved manifest":  {Key: d.Key('m', 3), Value: manifest},
		"a longer part":     {Key: d.ChunkKey(2, 0), Value: []byte("states")},
		"a shorter part":    {Key: d.ChunkKey(2, 0), Value: []byte("stat")},
	} {
		damaged, b := storedChain(t), new(store.Batch)
		b.Put(e.Key, e.Value)
		write(damaged.Store, b)
		require.ErrorIs(t, readNewest(damaged), disk.ErrSnapshot, name)
	}
}
