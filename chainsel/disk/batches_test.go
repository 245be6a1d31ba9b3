package disk_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// keys lists a store's keys by their kind and the last byte of their number, as in "b1 h1 t".
func keys(t *testing.T, d disk.Chain) string {
	var all []string
	for e, err := range d.Store.Scan(nil, nil) {
		require.NoError(t, err)
		key := e.Key[len(disk.Prefix):]
		name := string(key[:1])
		if len(key) > 8 {
			name += fmt.Sprint(key[8])
		}
		all = append(all, name)
	}
	return strings.Join(all, " ")
}

// change writes the batch that f fills.
func change(d disk.Chain, f func(*store.Batch)) {
	b := new(store.Batch)
	f(b)
	write(d.Store, b)
}

func requireEnds(t *testing.T, d disk.Chain, want disk.Ends) {
	ends, found, err := d.Ends()
	require.NoError(t, err)
	require.True(t, found)
	require.Equal(t, want, ends)
}

// Stores of earlier releases must open, so no byte of this form may change.
func TestStoredForm(t *testing.T) {
	d, all := storedChain(t), blocks(3)
	number := func(n byte) string { return "\x00\x00\x00\x00\x00\x00\x00" + string(n) }
	hash := func(h chain.Hash) string { return string(h[:]) }
	second := number(2) + number(4) + hash(all[1].Header.Hash())
	sum := sha256.Sum256([]byte("synod/chainsel/snapshot/1" + hash(d.Genesis) + second + strings.Repeat("\x00", 40) + "state"))
	for key, want := range map[string]string{
		"h" + number(2): string(all[1].Header.Bytes()),
		"b" + number(2): "body 1",
		"v" + number(2) + hash(all[1].Header.Hash()): "body 1",
		"t":                                  number(0) + number(2) + number(3) + number(6) + hash(all[2].Header.Hash()) + hash(d.Genesis),
		"f":                                  second,
		"s" + number(2) + "\x00\x00\x00\x00": "state",
		"m" + number(2):                      second + number(5) + hash(sum),
	} {
		got, err := d.Store.Get([]byte("chain/" + key))
		require.NoError(t, err, "%q", key)
		require.Equal(t, want, string(got), "%q", key)
	}
	require.Equal(t, 256<<10, disk.ChunkBytes)
}

func TestRecordsAreAbsentOrAsWritten(t *testing.T) {
	empty := disk.Chain{Store: store.NewMemory()}
	_, found, err := empty.Ends()
	require.NoError(t, err)
	require.False(t, found)
	_, found, err = empty.Finalized()
	require.NoError(t, err)
	require.False(t, found)

	d, all := storedChain(t), blocks(3)
	final, found, err := d.Finalized()
	require.NoError(t, err)
	require.True(t, found)
	require.Equal(t, all[1].Header.Tip(), final)
	for at, want := range []chain.Tip{{Point: chain.Point{Hash: d.Genesis}}, all[0].Header.Tip(), final} {
		tip, headers, err := d.After(chain.BlockNo(at), 3)
		require.NoError(t, err)
		require.Equal(t, want, tip)
		require.Len(t, headers, 3-at)
		d.Base = chain.BlockNo(at)
		tip, err = d.Start()
		require.NoError(t, err)
		require.Equal(t, want, tip)
	}
}

func TestBeginMoveAndPruneLeaveExactlyTheChain(t *testing.T) {
	d, all := disk.Chain{Store: store.NewMemory(), Base: 2}, blocks(6)
	write(d.Store, d.Begin(all[1], disk.Snapshot{At: all[1].Header.Tip()}))
	require.Equal(t, "b2 h2 m2 t", keys(t, d))
	requireEnds(t, d, disk.Ends{Base: 2, Anchor: 2, Tip: all[1].Header.Tip()})

	write(d.Store, d.Move(2, 2, all[2:], 3))
	write(d.Store, d.Move(3, 6, all[3:5], 3))
	require.Equal(t, "b2 b3 b4 b5 h2 h3 h4 h5 m2 t", keys(t, d))
	requireEnds(t, d, disk.Ends{Base: 2, Anchor: 3, Tip: all[4].Header.Tip()})

	pruned := disk.Ends{Base: 3, Anchor: 4, Tip: all[4].Header.Tip()}
	write(d.Store, d.Prune(pruned))
	requireEnds(t, d, pruned)
	write(d.Store, d.Move(4, 5, nil, 4))
	require.Equal(t, "b3 b4 h3 h4 m2 t", keys(t, d))
}

func TestSweepDeletesOnlyChunksWithoutAManifest(t *testing.T) {
	d := storedChain(t)
	before := keys(t, d)
	change(d, func(b *store.Batch) {
		for _, key := range [][]byte{d.ChunkKey(1, 0), d.ChunkKey(1, 1), d.ChunkKey(3, 0), d.ChunkKey(4, 7)} {
			b.Put(key, nil)
		}
	})
	require.NoError(t, d.Sweep(t.Context()))
	require.Equal(t, before, keys(t, d))
	change(d, func(b *store.Batch) { d.Drop(b, 2) })
	require.NoError(t, d.Sweep(t.Context()))
	require.Equal(t, "b1 b2 b3 f h1 h2 h3 t v2", keys(t, d))
}

// A real store shows a queued deletion only later.
func TestSweepEndsBeforeItsDeletionsAreVisible(t *testing.T) {
	d := storedChain(t)
	change(d, func(b *store.Batch) { d.Drop(b, 2) })
	st := &queueing{Store: d.Store}
	d.Store = st
	require.NoError(t, d.Sweep(t.Context()))
	require.True(t, st.full)
}

// queueing is a store that accepts one batch and never applies it.
type queueing struct {
	store.Store
	full bool
}

func (q *queueing) Apply(context.Context, *store.Batch, store.Durability) (*store.Ticket, error) {
	if q.full {
		return nil, errBroken
	}
	q.full = true
	return store.NewTicket(), nil
}

func TestStagedBodyIsReadableWhileItMovesIntoTheChain(t *testing.T) {
	want := blocks(2)[1]
	staged := disk.Staged{BlockNo: 2, Hash: want.Header.Hash()}
	for movesAt := range 3 {
		d := storedChain(t)
		change(d, func(b *store.Batch) { b.Delete(d.Key('b', 2)) })
		all, err := d.AllStaged()
		require.NoError(t, err)
		require.Equal(t, []disk.Staged{staged}, all)
		reader, reads := d, 0
		reader.Store = hooked{d.Store, func() error {
			reads++
			if reads == movesAt {
				change(d, func(b *store.Batch) { require.NoError(t, d.Unstage(b, staged)) })
				require.Equal(t, "b1 b2 b3 f h1 h2 h3 m2 s2 t", keys(t, d))
			}
			return nil
		}}
		got, err := reader.Block(want.Header)
		require.NoError(t, err)
		require.Equal(t, want.Body, got.Body)
	}
}

func TestStagedBodyOfAForkIsOnlyDeleted(t *testing.T) {
	for _, n := range []chain.BlockNo{3, 4} {
		d, body := storedChain(t), []byte("fork")
		before := keys(t, d)
		h := chain.NewHeader(chain.Fields{BlockNo: n, BodyHash: chain.HashOf(body), BodySize: 4}, nil)
		change(d, func(b *store.Batch) { d.Stage(b, chain.Block{Header: h, Body: body}) })
		got, err := d.StagedBlock(h)
		require.NoError(t, err)
		require.Equal(t, body, got.Body)

		change(d, func(b *store.Batch) { b.Delete(d.Key('b', 3)) })
		change(d, func(b *store.Batch) { require.NoError(t, d.Unstage(b, disk.Staged{BlockNo: n, Hash: h.Hash()})) })
		require.Equal(t, strings.Replace(before, "b3 ", "", 1), keys(t, d))
		_, err = d.StagedBlock(h)
		require.ErrorIs(t, err, disk.ErrCorrupt)
	}
}
