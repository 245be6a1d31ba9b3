package state

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func keyOf(i int) []byte { return fmt.Appendf(nil, "key %d", i) }

func tipAt(height int) chain.Tip {
	return chain.Tip{BlockNo: chain.BlockNo(height), Point: chain.Point{Slot: chain.Slot(2 * height), Hash: chain.HashOf(keyOf(height))}}
}

// open opens a DB without a cache, which would hide a page that was wrongly deleted.
func open(t testing.TB, st store.Store, keep int) *DB {
	db, err := Open(t.Context(), st, Config{Keep: keep, CacheBytes: 1})
	require.NoError(t, err)
	return db
}

// fill sets the first n keys to value.
func fill(t testing.TB, tree Tree, n int, value string) Tree {
	changes := make([]Entry, n)
	for i := range changes {
		changes[i] = Entry{keyOf(i), []byte(value)}
	}
	tree, err := tree.Update(changes...)
	require.NoError(t, err)
	return tree
}

func contentOf(t testing.TB, tree Tree) map[string]string {
	out := map[string]string{}
	for e, err := range tree.All() {
		require.NoError(t, err)
		out[string(e.Key)] = string(e.Value)
	}
	return out
}

func chunksOf(t testing.TB, tree Tree) (chunks [][]byte) {
	for chunk, err := range tree.Export() {
		require.NoError(t, err)
		chunks = append(chunks, chunk)
	}
	return chunks
}

func dump(t testing.TB, st store.Store) map[string]string {
	out := map[string]string{}
	for e, err := range st.Scan(nil, nil) {
		require.NoError(t, err)
		out[string(e.Key)] = string(e.Value)
	}
	return out
}

// requireExact checks that the store holds every page of the retained versions, and nothing else.
func requireExact(t testing.TB, db *DB) {
	pages := map[string]bool{}
	var visit func(*node)
	visit = func(n *node) {
		if n == nil || pages[string(db.pageKey(n))] {
			return
		}
		require.True(t, n.unsaved.Load() == nil, "a committed page is still in memory")
		pages[string(db.pageKey(n))] = true
		p, err := db.page(n)
		require.NoError(t, err)
		for _, child := range p.children {
			visit(child)
		}
	}
	for _, v := range db.Versions() {
		visit(v.Tree.root)
	}
	require.Equal(t, len(pages)+len(db.Versions()), len(dump(t, db.store)))
}

var errDisk = errors.New("disk failure")

// spy is a store that counts reads and writes, fails on demand and keeps what a crash after each batch leaves.
type spy struct {
	*store.Memory
	crashes    []*store.Memory
	synced     *store.Memory // the least that a power loss leaves; nil before the first durable batch
	reads      int
	failReads  bool
	failsBatch int // the batch that fails, counted from 1

	writtenBytes int
}

func (s *spy) Get(key []byte) ([]byte, error) {
	if s.reads++; s.failReads {
		return nil, errDisk
	}
	return s.Memory.Get(key)
}

func (s *spy) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if s.failsBatch--; s.failsBatch == 0 {
		return nil, errDisk
	}
	s.writtenBytes += b.SizeBytes()
	ticket, err := s.Memory.Apply(ctx, b, d)
	s.crashes = append(s.crashes, s.Reopen())
	if d == store.Durable {
		s.synced = s.Reopen()
	}
	return ticket, err
}
