package state

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func TestImportReplacesAllVersions(t *testing.T) {
	db := open(t, store.NewMemory(), 5)
	for i, source := range []Tree{
		fill(t, Tree{}, 1, "a"), fill(t, Tree{}, 9000, "a"), fill(t, Tree{}, 12, strings.Repeat("a", ValueBytesMax)), {},
	} {
		at := tipAt(1 + i%2)
		tree, err := db.Import(t.Context(), bytes.NewReader(slices.Concat(chunksOf(t, source)...)), source.Root(), at)
		require.NoError(t, err)
		require.Equal(t, contentOf(t, source), contentOf(t, tree))
		require.Equal(t, []Version{{at, tree}}, db.Versions())
		requireExact(t, db)
	}
}

func TestBadChunksChangeNothing(t *testing.T) {
	ctx, db := t.Context(), open(t, store.NewMemory(), 2)
	value := strings.Repeat("a", 32<<10)
	require.NoError(t, db.Commit(ctx, fill(t, db.Empty(), 20, value), tipAt(1)))
	source := fill(t, Tree{}, 40, value)
	chunks, before := chunksOf(t, source), dump(t, db.store)
	whole := slices.Concat(chunks...)
	for want, stream := range map[string][]byte{
		"1: it is missing":          chunks[0],
		io.ErrUnexpectedEOF.Error(): whole[:len(whole)-1],
		"already complete":          slices.Concat(whole, chunks[0]),
		"it hashes to":              slices.Concat(whole[:len(whole)-1], []byte("b")),
		"limit is":                  {0xff, 0xff, 0xff, 0xff},
	} {
		_, err := db.Import(ctx, bytes.NewReader(stream), source.Root(), tipAt(7))
		require.ErrorIs(t, err, ErrChunk)
		require.ErrorContains(t, err, want)
		require.Equal(t, before, dump(t, db.store))
	}

	im, err := db.BeginImport(ctx, source.Root())
	require.NoError(t, err)
	for i, chunk := range chunks {
		siblings, entries, err := im.verify(chunk)
		require.NoError(t, err)
		before := dump(t, db.store)
		for _, bad := range [][]byte{
			nil, chunk[:9], chunks[(i+1)%len(chunks)],
			encodeChunk(siblings, entries[1:]), encodeChunk(siblings, append(entries, entries[0])),
		} {
			require.ErrorIs(t, im.Add(ctx, bad), ErrChunk)
		}
		require.Equal(t, before, dump(t, db.store))
		require.NoError(t, im.Add(ctx, chunk))
	}
	tree, err := im.Finish(ctx, tipAt(7))
	require.NoError(t, err)
	require.Equal(t, source.Root(), tree.Root())
}

func TestCommitAbandonsAnImport(t *testing.T) {
	db, source := open(t, store.NewMemory(), 2), fill(t, Tree{}, 50, "a")
	im, err := db.BeginImport(t.Context(), source.Root())
	require.NoError(t, err)
	require.NoError(t, im.Add(t.Context(), chunksOf(t, source)[0]))
	require.NoError(t, db.Commit(t.Context(), fill(t, db.Empty(), 40, "a"), tipAt(1)))
	_, err = im.Finish(t.Context(), tipAt(2))
	require.ErrorIs(t, err, errImportEnded)
	requireExact(t, db)
}

func TestExportSurvivesPruning(t *testing.T) {
	for _, uncommitted := range []int{0, 1} {
		db, height := open(t, store.NewMemory(), 1), 0
		commit := func(tree Tree) {
			height++
			require.NoError(t, db.Commit(t.Context(), tree, tipAt(height)))
		}
		tree := fill(t, db.Empty(), 40, strings.Repeat("a", 32<<10))
		commit(tree)
		for _, err := range fill(t, tree, uncommitted, "b").Export() {
			require.NoError(t, err)
			commit(fill(t, db.Empty(), height, "c"))
		}
		require.Greater(t, height, 2)
		commit(db.Empty())
		require.Len(t, dump(t, db.store), 1)
	}
}

func FuzzImport(f *testing.F) {
	source := fill(f, Tree{}, 20, "a")
	f.Add(chunksOf(f, source)[0])
	f.Fuzz(func(t *testing.T, stream []byte) {
		db := open(t, store.NewMemory(), 1)
		if tree, err := db.Import(t.Context(), bytes.NewReader(stream), source.Root(), tipAt(1)); err == nil {
			require.Equal(t, contentOf(t, source), contentOf(t, tree))
		} else {
			require.ErrorIs(t, err, ErrChunk)
			require.Empty(t, dump(t, db.store))
		}
	})
}

func TestMalformedChunkIsRefusedWithItsCause(t *testing.T) {
	source := fill(t, Tree{}, 2, "a")
	e, err := source.collect(source.whole())
	require.NoError(t, err)
	valid := encodeChunk(nil, e)
	altered := func(at int) []byte {
		chunk := slices.Clone(valid)
		chunk[at]++
		return chunk
	}
	im, err := open(t, store.NewMemory(), 0).BeginImport(t.Context(), source.Root())
	require.NoError(t, err)
	for _, c := range []struct {
		chunk []byte
		want  string
	}{
		{make([]byte, ChunkBytesMax+1), "it is 1048577 bytes"},
		{altered(chunkHeaderBytes - 1), "it announces"},
		{altered(chunkHeaderBytes + 1), "its format is 2"},
		{encodeChunk(nil, []*entry{e[1], e[0]}), "in order"},
		{encodeChunk(nil, []*entry{e[0], e[0]}), "in order"},
	} {
		err := im.Add(t.Context(), c.chunk)
		require.ErrorIs(t, err, ErrChunk)
		require.ErrorContains(t, err, c.want)
	}
	require.NoError(t, im.Add(t.Context(), valid))
}

func TestEveryReaderOfAnExportChecksIt(t *testing.T) {
	source := fill(t, Tree{}, 3, strings.Repeat("a", ValueBytesMax))
	chunks := chunksOf(t, source)
	whole := slices.Concat(chunks...)
	for name, read := range map[string]func(io.Reader) error{
		"VerifyExport": func(r io.Reader) error { return VerifyExport(r, source.Root()) },
		"GetExported": func(r io.Reader) error {
			value, err := GetExported(r, source.Root(), []byte("absent"))
			require.Nil(t, value)
			return err
		},
		"Decode": func(r io.Reader) error {
			_, err := Tree{}.Decode(r, source.Root())
			return err
		},
	} {
		require.NoError(t, read(bytes.NewReader(whole)), name)
		for want, stream := range map[string][]byte{
			"it is missing":    slices.Concat(chunks[:len(chunks)-1]...),
			"already complete": slices.Concat(whole, chunks[0]),
			"it hashes to":     slices.Concat(whole[:len(whole)-1], []byte("b")),
		} {
			err := read(bytes.NewReader(stream))
			require.ErrorIs(t, err, ErrChunk, name)
			require.ErrorContains(t, err, want, name)
		}
	}
}

// Each chunk matches the root, but no tree has its leaves in that order.
func TestImportOfMisplacedLeavesIsRefused(t *testing.T) {
	source := fill(t, Tree{}, 2, "a")
	e, err := source.collect(source.whole())
	require.NoError(t, err)
	root := hashPair(innerTag, e[1].hash, e[0].hash)
	stream := slices.Concat(encodeChunk([]chain.Hash{e[0].hash}, e[1:]), encodeChunk(nil, e[:1]))
	db := open(t, store.NewMemory(), 0)
	_, err = db.Import(t.Context(), bytes.NewReader(stream), root, tipAt(1))
	require.ErrorIs(t, err, ErrChunk)
	require.ErrorContains(t, err, "the entries have root")
	require.Empty(t, dump(t, db.store))
}
