package state

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/store"
)

// Importer rebuilds a tree on disk from the chunks of [Tree.Export], one chunk in memory at a time.
// The DB's versions do not change before Finish. A commit, a rollback, another import, a
// *StorageError or a restart abandons the import, and its pages are deleted.
// An Importer is for one goroutine.
type Importer struct {
	tree    Tree
	root    chain.Hash
	missing []missing // the leftmost last
	chunks  int
}

// missing is a subtree whose hash is verified and whose entries have not arrived.
type missing struct {
	hash  chain.Hash
	depth int
}

var errImportEnded = errors.New("state: the import is finished or abandoned")

// BeginImport starts to import the tree with a root that the caller trusts.
func (db *DB) BeginImport(ctx context.Context, root chain.Hash) (*Importer, error) {
	im := &Importer{tree: db.Empty(), root: root}
	im.expect(root, 0)
	err := db.write(ctx, func() error {
		err := db.abandonImport(ctx)
		db.importer = im
		return err
	})
	if err != nil {
		return nil, err
	}
	return im, nil
}

func (db *DB) abandonImport(ctx context.Context) error {
	db.importer = nil
	return db.dropAll(ctx, store.Visible, func(v version) bool { return v.status == staged })
}

func (im *Importer) expect(hash chain.Hash, depth int) {
	if hash != (chain.Hash{}) {
		im.missing = append(im.missing, missing{hash, depth})
	}
}

// Complete reports whether all chunks have been added.
func (im *Importer) Complete() bool { return len(im.missing) == 0 }

func (im *Importer) reject(format string, args ...any) error {
	return fmt.Errorf("%w %d: %w", ErrChunk, im.chunks, fmt.Errorf(format, args...))
}

// Add verifies the next chunk against the root and stores it. After ErrChunk nothing has changed, and
// the import can go on with the same chunk from another source.
func (im *Importer) Add(ctx context.Context, chunk []byte) error {
	siblings, entries, err := im.verify(chunk)
	if err != nil {
		return err
	}
	return im.write(ctx, func(db *DB) error {
		err := im.merge(siblings, entries)
		if err == nil {
			err = db.add(ctx, version{status: staged, root: im.tree.root}, store.Visible)
		}
		if err != nil {
			return err
		}
		return db.dropAll(ctx, store.Visible, func(v version) bool { return v.status == staged && v.seq != db.lastSeq })
	})
}

// merge adds a verified chunk to the tree in memory.
func (im *Importer) merge(siblings []chain.Hash, entries []*entry) error {
	root, err := im.tree.update(im.tree.root, position{}, entries)
	if err != nil {
		return err
	}
	im.tree.root = root
	im.advance(siblings)
	return nil
}

// advance replaces the subtree of a verified chunk by the siblings that the chunk announces.
func (im *Importer) advance(siblings []chain.Hash) {
	last := len(im.missing) - 1
	depth := im.missing[last].depth
	im.missing, im.chunks = im.missing[:last], im.chunks+1
	for i, h := range siblings {
		im.expect(h, depth+1+i)
	}
}

func (im *Importer) checkWhole() error {
	if !im.Complete() {
		return im.reject("it is missing")
	}
	if got := im.tree.Root(); got != im.root { // the root is of a tree with misplaced leaves
		return im.reject("the entries have root %v, want %v", got, im.root)
	}
	return nil
}

func (im *Importer) write(ctx context.Context, f func(*DB) error) error {
	db := im.tree.db
	return db.write(ctx, func() error {
		if db.importer != im {
			return errImportEnded
		}
		return f(db)
	})
}

func (im *Importer) verify(chunk []byte) ([]chain.Hash, []*entry, error) {
	switch n := len(chunk); {
	case im.Complete():
		return nil, nil, im.reject("the state is already complete")
	case n < chunkHeaderBytes || n > ChunkBytesMax:
		return nil, nil, im.reject("it is %d bytes, want %d to %d", n, chunkHeaderBytes, ChunkBytesMax)
	case binary.BigEndian.Uint32(chunk) != uint32(n-chunkHeaderBytes):
		return nil, nil, im.reject("it announces %d bytes and has %d", binary.BigEndian.Uint32(chunk), n-chunkHeaderBytes)
	}
	want := im.missing[len(im.missing)-1]
	r := cbor.NewReader("chunk", chunk[chunkHeaderBytes:])
	r.Array(3)
	if format := r.Uint(math.MaxUint64); r.Err() == nil && format != chunkFormat {
		return nil, nil, im.reject("its format is %d, this build reads %d", format, chunkFormat)
	}
	siblings := make([]chain.Hash, r.List(pathBits-want.depth, hashBytes))
	for i := range siblings {
		r.Fixed(siblings[i][:])
	}
	s := subtree{depth: want.depth + len(siblings), entries: readEntries(&r, chunkEntriesMax)}
	if err := r.End(); err != nil {
		return nil, nil, im.reject("%w", err)
	}
	if !s.wellFormed() {
		return nil, nil, im.reject("its entries are not those of one subtree, in order")
	}
	got := s.summarize().hash
	for _, h := range slices.Backward(siblings) {
		got = hashPair(innerTag, got, h)
	}
	if got != want.hash {
		return nil, nil, im.reject("it hashes to %v, root %v requires %v", got, im.root, want.hash)
	}
	return siblings, s.entries, nil
}

// Finish durably makes the imported tree the DB's only version. It fails with ErrChunk while chunks
// are missing.
func (im *Importer) Finish(ctx context.Context, at chain.Tip) (Tree, error) {
	if err := im.checkWhole(); err != nil {
		return Tree{}, err
	}
	err := im.write(ctx, func(db *DB) error {
		db.importer = nil
		// Heights must grow along the versions wherever a crash interrupts this.
		err := db.dropAll(ctx, store.Visible, func(v version) bool { return v.status == live && v.at.BlockNo >= at.BlockNo })
		if err == nil {
			err = db.add(ctx, version{status: live, at: at, root: im.tree.root}, store.Durable)
		}
		if err != nil {
			return err
		}
		return db.dropAll(ctx, store.Visible, func(v version) bool { return v.seq != db.lastSeq })
	})
	if err != nil {
		return Tree{}, err
	}
	return im.tree, nil
}

// Abort deletes what was imported. It does nothing once the import is finished or abandoned.
func (im *Importer) Abort(ctx context.Context) error {
	if err := im.write(ctx, func(db *DB) error { return db.abandonImport(ctx) }); err != errImportEnded {
		return err
	}
	return nil
}

// Import runs an [Importer] over the concatenated chunks in r, which must end after the last one. If
// a chunk is invalid or r fails, the error wraps ErrChunk and the store is as it was.
func (db *DB) Import(ctx context.Context, r io.Reader, root chain.Hash, at chain.Tip) (t Tree, err error) {
	im, err := db.BeginImport(ctx, root)
	if err != nil {
		return t, err
	}
	if err = im.eachChunk(r, func(chunk []byte) error { return im.Add(ctx, chunk) }); err == nil {
		t, err = im.Finish(ctx, at)
	}
	if err != nil {
		return t, errors.Join(err, im.Abort(ctx))
	}
	return t, nil
}

// Decode is like [DB.Import] but writes nothing: it returns an uncommitted tree, all in memory. The
// result belongs to the same DB as t, if any, and has none of t's entries.
func (t Tree) Decode(r io.Reader, root chain.Hash) (Tree, error) {
	im := &Importer{tree: Tree{db: t.db}, root: root}
	im.expect(root, 0)
	err := im.eachChunk(r, func(chunk []byte) error {
		siblings, entries, err := im.verify(chunk)
		if err != nil {
			return err
		}
		return im.merge(siblings, entries)
	})
	if err == nil {
		err = im.checkWhole()
	}
	if err != nil {
		return Tree{}, err
	}
	return im.tree, nil
}

func (im *Importer) eachChunk(r io.Reader, add func([]byte) error) error {
	for {
		chunk := make([]byte, chunkHeaderBytes)
		if _, err := io.ReadFull(r, chunk); err == io.EOF {
			return nil
		} else if err != nil {
			return im.reject("%w", err)
		}
		n := binary.BigEndian.Uint32(chunk)
		if n > ChunkBytesMax-chunkHeaderBytes {
			return im.reject("it announces %d bytes, limit is %d", n, ChunkBytesMax-chunkHeaderBytes)
		}
		chunk = append(chunk, make([]byte, n)...)
		if _, err := io.ReadFull(r, chunk[chunkHeaderBytes:]); err != nil {
			return im.reject("%w", err)
		}
		if err := add(chunk); err != nil {
			return err
		}
	}
}
