package disk_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// hooked calls a function before each operation of a store, which fails if the function does.
type hooked struct {
	store.Store
	before func() error
}

// failingAt returns a hook that fails when it has counted n down to 0.
func failingAt(n *int) func() error {
	return func() error {
		*n--
		if *n == 0 {
			return errBroken
		}
		return nil
	}
}

var errBroken = errors.New("broken")

func (h hooked) Get(key []byte) ([]byte, error) {
	if err := h.before(); err != nil {
		return nil, err
	}
	return h.Store.Get(key)
}

func (h hooked) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	if err := h.before(); err != nil {
		return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, err) }
	}
	return h.Store.Scan(from, to)
}

func (h hooked) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if err := h.before(); err != nil {
		return nil, err
	}
	return h.Store.Apply(ctx, b, d)
}

// readAll returns the first error of all that reads the chain of storedChain.
func readAll(ctx context.Context, d disk.Chain) error {
	all := blocks(3)
	if err := readRecords(d); err != nil {
		return err
	}
	d.Base = 1
	_, start := d.Start()
	_, _, after := d.After(1, 2)
	_, _, find := d.Find(all[2].Header.Tip(), all[0].Point())
	_, block := d.Block(all[2].Header)
	_, staged := d.StagedBlock(all[1].Header)
	unstage := d.Unstage(new(store.Batch), disk.Staged{BlockNo: 2, Hash: all[1].Header.Hash()})
	snapshots, err := d.Snapshots()
	if err == nil {
		err = d.Restore(snapshots[0], all[1], func(io.Reader, chain.Block) error { return nil })
	}
	return errors.Join(start, after, find, block, staged, unstage, err, d.EndsAt(3), d.Sweep(ctx))
}

func TestFailureOfTheStoreIsReportedAndIsNoCorruption(t *testing.T) {
	for name, call := range map[string]func(disk.Chain) error{
		"a chain": func(d disk.Chain) error { return readAll(t.Context(), d) },
		"no chain": func(d disk.Chain) error {
			d.Store = hooked{store.NewMemory(), d.Store.(hooked).before}
			return d.Empty()
		},
	} {
		for n := 1; ; n++ {
			d, left := storedChain(t), n
			change(d, func(b *store.Batch) { b.Put(d.ChunkKey(1, 0), nil) })
			d.Store = hooked{d.Store, failingAt(&left)}
			err := call(d)
			if left > 0 {
				require.NoError(t, err, name)
				break
			}
			require.ErrorIs(t, err, errBroken, "%s: %d", name, n)
			require.NotErrorIs(t, err, disk.ErrCorrupt, "%s: %d", name, n)
		}
	}
}

func TestDamagedBlockOrEndIsNamed(t *testing.T) {
	d, second := storedChain(t), blocks(2)[1]
	for where, damage := range map[string]func(*store.Batch){
		`header 2 below "chain/": store: not found`: func(b *store.Batch) { b.Delete(d.Key('h', 2)) },
		`header 1 below`: func(b *store.Batch) { b.Put(d.Key('h', 1), []byte("garbage")) },
		`body 3 below "chain/": store: not found`: func(b *store.Batch) { b.Delete(d.Key('b', 3)) },
		`body 3 below`:         func(b *store.Batch) { b.Put(d.Key('b', 3), []byte("body 9")) },
		`staged body 2 below`:  func(b *store.Batch) { d.Stage(b, chain.Block{Header: second.Header}) },
		`key "chain/h`:         func(b *store.Batch) { b.Put(d.Key('h', 4), nil) },
		`key "chain/b`:         func(b *store.Batch) { b.Put(d.Key('b', 9), nil) },
		`not a record`:         func(b *store.Batch) { b.Put([]byte(disk.Prefix+"t"), make([]byte, 97)) },
		`the chain of genesis`: func(b *store.Batch) { disk.Chain{}.End(b, disk.Ends{}) },
	} {
		damaged := storedChain(t)
		change(damaged, damage)
		var corrupt *disk.CorruptError
		require.ErrorAs(t, readAll(t.Context(), damaged), &corrupt, where)
		require.ErrorContains(t, corrupt, where)
	}
	lonely := disk.Chain{Store: store.NewMemory()}
	change(lonely, func(b *store.Batch) { b.Put(d.Key('b', 1), nil) })
	require.ErrorIs(t, lonely.Empty(), disk.ErrCorrupt)
}

func TestSnapshotsComeNewestFirstAndFitOnlyTheirBlock(t *testing.T) {
	d, all := storedChain(t), blocks(3)
	change(d, func(b *store.Batch) {
		b.Put(d.Key('m', 3), []byte("damaged"))
		b.Put(append(d.Key('m', 4), 0), nil)
	})
	snapshots, err := d.Snapshots()
	require.NoError(t, err)
	require.Len(t, snapshots, 2)
	require.Equal(t, disk.Snapshot{At: chain.Tip{BlockNo: 3}, Err: disk.ErrSnapshot}, snapshots[0])

	refuse := func(io.Reader, chain.Block) error { return errBroken }
	require.ErrorIs(t, d.Restore(snapshots[1], all[1], refuse), errBroken)
	require.ErrorIs(t, d.Restore(snapshots[1], all[2], refuse), disk.ErrSnapshot)
	rival := chain.Block{Header: chain.NewHeader(chain.Fields{BlockNo: 2, Slot: 4}, nil)}
	require.ErrorIs(t, d.Restore(snapshots[1], rival, refuse), disk.ErrSnapshot)
	snapshots[1].Err = io.ErrClosedPipe
	require.ErrorIs(t, d.Restore(snapshots[1], all[1], refuse), io.ErrClosedPipe)
}

func TestStateWriterStopsAtItsFirstError(t *testing.T) {
	left := 1
	fail := failingAt(&left)
	w := disk.Chain{}.StateWriter(chain.Tip{}, func(*store.Batch) error { return fail() })
	_, err := w.Write(make([]byte, 2*disk.ChunkBytes+1))
	require.ErrorIs(t, err, errBroken)
	require.ErrorIs(t, w.Finish().Err, errBroken)
	require.Zero(t, left)
}

func TestUnstageReportsADamagedHeader(t *testing.T) {
	d := storedChain(t)
	change(d, func(b *store.Batch) { b.Put(d.Key('h', 2), nil) })
	require.ErrorIs(t, d.Unstage(new(store.Batch), disk.Staged{BlockNo: 2}), disk.ErrCorrupt)
}
