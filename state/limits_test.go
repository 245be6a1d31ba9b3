package state

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func heightsOf(db *DB) (heights []int) {
	for _, v := range db.Versions() {
		heights = append(heights, int(v.At.BlockNo))
	}
	return heights
}

// withBytes returns a tree of n entries whose keys and values have a total size.
func withBytes(t *testing.T, n, total int) Tree {
	changes := make([]Entry, n)
	for i := range changes {
		size := total / (n - i)
		total -= size
		changes[i] = Entry{keyOf(i), make([]byte, size-len(keyOf(i)))}
	}
	tree, err := Tree{}.Update(changes...)
	require.NoError(t, err)
	return tree
}

func TestLongestPrefixAndKeyAreAccepted(t *testing.T) {
	db, err := Open(t.Context(), store.NewMemory(), Config{Prefix: strings.Repeat("p", prefixBytesMax), CacheBytes: 1})
	require.NoError(t, err)
	key := strings.Repeat("k", KeyBytesMax)
	tree, err := db.Empty().Update(Entry{[]byte(key), []byte("a")})
	require.NoError(t, err)
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
	require.Equal(t, map[string]string{key: "a"}, contentOf(t, tree))
}

func TestLongestProofIsRead(t *testing.T) {
	tree := fill(t, Tree{}, 3, "a")
	proof := prove(t, tree, 1)
	// Protocol buffers skip an unknown field. This one has a tag of one byte and a length of three.
	n := ProofBytesMax - len(proof) - 4
	proof = slices.Concat(proof, []byte{15<<3 | 2, byte(n) | 0x80, byte(n>>7) | 0x80, byte(n >> 14)}, make([]byte, n))
	value, err := Verify(tree.Root(), keyOf(1), proof)
	require.NoError(t, err)
	require.Equal(t, "a", string(value))
}

// Peers must cut equal trees into equal chunks, so the limits are part of the format.
func TestExportSplitsOnlyWhatExceedsAChunk(t *testing.T) {
	for extra := range 2 {
		require.Len(t, chunksOf(t, fill(t, Tree{}, chunkEntriesMax+extra, "a")), 1+extra)
		require.Len(t, chunksOf(t, withBytes(t, 16, chunkPayloadBytes+extra)), 1+extra)
	}
}

func TestLongestChunkIsImported(t *testing.T) {
	inOneChunk := func(total int) (Tree, []byte) {
		tree := withBytes(t, 5, total)
		entries, err := tree.collect(tree.whole())
		require.NoError(t, err)
		return tree, encodeChunk(nil, entries)
	}
	_, framed := inOneChunk(ChunkBytesMax)
	tree, chunk := inOneChunk(2*ChunkBytesMax - len(framed))
	require.Equal(t, ChunkBytesMax, len(chunk))
	require.NoError(t, VerifyExport(bytes.NewReader(chunk), tree.Root()))
}

func TestChunkNeedsAHeaderAndEntriesOfOneSubtree(t *testing.T) {
	source := fill(t, Tree{}, 20, "a")
	entries, err := source.collect(source.whole())
	require.NoError(t, err)
	im, err := open(t, store.NewMemory(), 0).BeginImport(t.Context(), source.Root())
	require.NoError(t, err)
	require.ErrorContains(t, im.Add(t.Context(), make([]byte, chunkHeaderBytes-1)), "it is 3 bytes")
	require.ErrorContains(t, im.Add(t.Context(), []byte{0, 0, 0, 1}), "it announces 1 bytes and has 0")
	require.ErrorContains(t, im.Add(t.Context(), encodeChunk([]chain.Hash{{1}}, entries)), "not those of one subtree")
}

func TestInterruptedImportLeavesOneVersionPerHeight(t *testing.T) {
	st := &spy{Memory: store.NewMemory()}
	db := open(t, st, 0)
	require.NoError(t, db.Commit(t.Context(), fill(t, db.Empty(), 3, "a"), tipAt(5)))
	source := fill(t, Tree{}, 3, "b")
	_, err := db.Import(t.Context(), bytes.NewReader(chunksOf(t, source)[0]), source.Root(), tipAt(5))
	require.NoError(t, err)
	for _, crashed := range st.crashes {
		require.LessOrEqual(t, len(open(t, crashed, 0).Versions()), 1)
	}
}

func TestSaveReplacesAnyHeightButZero(t *testing.T) {
	db := open(t, store.NewMemory(), 0)
	states := States[Tree]{DB: db, ToTree: func(t Tree) Tree { return t }}
	for height := range 3 {
		require.NoError(t, states.Save(t.Context(), tipAt(height), fill(t, db.Empty(), 3, "a")))
	}
	other := fill(t, db.Empty(), 3, "b")
	require.ErrorIs(t, states.Save(t.Context(), tipAt(0), other), ErrVersion)
	require.Equal(t, []int{0, 1, 2}, heightsOf(db))
	require.NoError(t, states.Save(t.Context(), tipAt(1), other))
	require.Equal(t, []int{0, 1}, heightsOf(db))
	latest, _ := db.Latest()
	require.Equal(t, other.Root(), latest.Tree.Root())
}

func TestPinRetainsOnlyItsOwnVersion(t *testing.T) {
	for pinned := range 4 {
		db := open(t, store.NewMemory(), 0)
		for height := range 5 {
			require.NoError(t, db.Commit(t.Context(), fill(t, db.Empty(), 1+height, "a"), tipAt(height)))
		}
		unpin := db.Versions()[pinned].Tree.Pin()
		require.NoError(t, db.Prune(t.Context(), 4))
		require.Equal(t, []int{pinned, 4}, heightsOf(db))
		unpin()
	}
}

func TestEmptiedTreeIsAddedToTheVersionsOfAnEarlierRun(t *testing.T) {
	st := store.NewMemory()
	db := open(t, st, 0)
	require.NoError(t, db.Commit(t.Context(), fill(t, db.Empty(), 3, "a"), tipAt(1)))
	db = open(t, st, 0)
	first, _ := db.Latest()
	require.NoError(t, db.Commit(t.Context(), fill(t, first.Tree, 3, ""), tipAt(2)))
	db = open(t, st, 0)
	require.Equal(t, []int{1, 2}, heightsOf(db))
	requireExact(t, db)
}

func TestSmallCommitWritesOnePathInOneBatch(t *testing.T) {
	st := &spy{Memory: store.NewMemory()}
	db := open(t, st, 0)
	tree := fill(t, db.Empty(), 40, "a") // a branch above buckets
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
	before := dump(t, st)
	require.NoError(t, db.Commit(t.Context(), fill(t, tree, 1, "b"), tipAt(2)))
	written := 0
	for key, value := range dump(t, st) {
		if before[key] != value {
			written++
		}
	}
	require.Equal(t, 3, written, "the version, the branch and one bucket")
	require.Len(t, st.crashes, 2)
}

func TestBatchIsHandedOverOnceItIsFull(t *testing.T) {
	var empty store.Batch
	empty.Put([]byte("k"), nil)
	for size, batches := range map[int]int{batchBytes - 1: 0, batchBytes: 1} {
		st := &spy{Memory: store.NewMemory()}
		w := writer{open(t, st, 0), new(store.Batch)}
		w.batch.PutShared([]byte("k"), make([]byte, size-empty.SizeBytes()))
		require.NoError(t, w.flushIfFull(t.Context()))
		require.Len(t, st.crashes, batches)
	}
}

func TestCacheUsesAllOfItsBytesAndNoMore(t *testing.T) {
	const pageBytes = pageOverhead + entryOverhead
	for bytesMax, want := range map[int]int{2*pageBytes - 1: 0, 2 * pageBytes: 2, 4*pageBytes - 1: 2, 4 * pageBytes: 4} {
		c := cache{bytesMax: bytesMax}
		for i := range byte(8) {
			c.put(&node{summary: summary{hash: chain.Hash{i}, count: 1}}, new(subtree))
		}
		require.Equal(t, want, len(c.young)+len(c.old), "%d bytes", bytesMax)
	}
}
