package state

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/store"
)

// byCount returns a tree with the content of t, in the pages that v0.10.0 would store.
func byCount(tb testing.TB, t Tree) Tree {
	entries, err := t.collect(t.whole())
	require.NoError(tb, err)
	return Tree{t.db, nodeByCount(position{}, entries)}
}

func nodeByCount(at position, entries []*entry) *node {
	if len(entries) == 0 {
		return nil
	}
	page := subtree{depth: at.depth(), entries: entries}
	if len(entries) > bucketMax {
		var parts [fanout][]*entry
		for _, e := range entries {
			digit := at.digit(&e.path)
			parts[digit] = append(parts[digit], e)
		}
		page.entries = nil
		for i, part := range parts {
			page.children = append(page.children, nodeByCount(at.child(i), part))
		}
	}
	n := &node{summary: page.summarize(), position: at}
	n.unsaved.Store(&page)
	return n
}

func largeValue(letter string) string { return strings.Repeat(letter, bucketBytesMax+1) }

// requireContent compares a tree with a new one in memory, through each way of reading it.
func requireContent(t *testing.T, model map[string]string, tree Tree) {
	var entries []Entry
	for key, value := range model {
		entries = append(entries, Entry{[]byte(key), []byte(value)})
	}
	want, err := Tree{}.Update(entries...)
	require.NoError(t, err)
	require.Equal(t, want.Root(), tree.Root())
	require.True(t, slices.EqualFunc(chunksOf(t, want), chunksOf(t, tree), bytes.Equal), "the exports differ")
	for i := range 3 {
		value, err := tree.Get(keyOf(i))
		require.NoError(t, err)
		require.True(t, model[string(keyOf(i))] == string(value), "key %d has another value", i)
		require.True(t, bytes.Equal(prove(t, want, i), prove(t, tree, i)), "the proofs of key %d differ", i)
	}
}

// Few keys and values make equal subtrees meet in different layouts, and large entries change their depth.
func TestRandomHistoriesAcrossLayouts(t *testing.T) {
	values := []string{"", "", "a", strings.Repeat("b", bucketBytesMax/3), largeValue("c")}
	for seed := range uint64(long.N(12, 120)) {
		r, keys := rand.New(rand.NewPCG(seed, 0)), []int{2, 5, 30, 90}[seed%4]
		st := store.NewMemory()
		db, unpin := open(t, st, 4), func() {}
		require.NoError(t, db.Commit(t.Context(), db.Empty(), tipAt(0)))
		models := []map[string]string{{}}
		for height := 1; height < 40; height++ {
			versions := db.Versions()
			base := versions[r.IntN(len(versions))]
			model := maps.Clone(models[base.At.BlockNo])
			requireContent(t, model, base.Tree)
			var changes []Entry
			for range r.IntN(2 + keys>>r.IntN(5)) {
				key, value := keyOf(r.IntN(keys)), values[r.IntN(len(values))]
				changes = append(changes, Entry{key, []byte(value)})
				model[string(key)] = value
			}
			maps.DeleteFunc(model, func(_, value string) bool { return value == "" })
			tree, err := base.Tree.Update(changes...)
			require.NoError(t, err)
			if r.IntN(4) == 0 {
				tree = byCount(t, tree)
			}
			require.NoError(t, db.Commit(t.Context(), tree, tipAt(height)))
			models = append(models, model)
			switch versions = db.Versions(); r.IntN(10) {
			case 0:
				db = open(t, st, 4)
			case 1:
				unpin()
				_, err := db.Rollback(t.Context(), versions[r.IntN(len(versions))].At.BlockNo)
				require.NoError(t, err)
			case 2:
				unpin()
				unpin = tree.Pin()
			}
			requireExact(t, db)
		}
	}
}

func TestCrashAfterEveryBatchAcrossLayouts(t *testing.T) {
	st, value := &spy{Memory: store.NewMemory()}, strings.Repeat("a", 64<<10)
	db := open(t, st, 1)
	tree := byCount(t, fill(t, db.Empty(), 40, value))
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(0)))
	st.crashes = nil
	for height, change := range []struct {
		keys  int
		value string
	}{{40, value}, {70, value}, {60, ""}} { // the pages split, and then entries move down and up
		tree = fill(t, tree, change.keys, change.value)
		require.NoError(t, db.Commit(t.Context(), tree, tipAt(1+height)))
	}
	require.GreaterOrEqual(t, len(st.crashes), 8, "commits take several batches each")
	for _, crashed := range st.crashes {
		db := open(t, crashed, 1)
		require.NotEmpty(t, db.Versions())
		requireExact(t, db)
	}
}

func TestPinTellsLayoutsOfOneRootApart(t *testing.T) {
	db := open(t, store.NewMemory(), 1)
	split := fill(t, db.Empty(), 3, largeValue("a"))
	old := byCount(t, split)
	require.NoError(t, db.Commit(t.Context(), old, tipAt(1)))
	defer old.Pin()()
	require.NoError(t, db.Commit(t.Context(), split, tipAt(2)))
	defer split.Pin()()
	require.NoError(t, db.Commit(t.Context(), db.Empty(), tipAt(3)))
	require.Equal(t, []int{1, 2, 3}, heightsOf(db))
}

func TestCacheTellsLayoutsOfOneRootApart(t *testing.T) {
	db, err := Open(t.Context(), store.NewMemory(), Config{})
	require.NoError(t, err)
	split := fill(t, db.Empty(), 3, largeValue("a"))
	require.NoError(t, db.Commit(t.Context(), byCount(t, split), tipAt(1)))
	require.NoError(t, db.Commit(t.Context(), split, tipAt(2)))
	for _, v := range db.Versions() {
		requireContent(t, contentOf(t, split), v.Tree)
	}
}

// After an upgrade, a node may execute a block again whose state v0.10.0 has stored. The deletion below
// has merged that state into one page, while the new tree still uses the pages of the state before.
func TestRepeatedCommitInAnotherLayoutStaysReadable(t *testing.T) {
	db := open(t, store.NewMemory(), 0)
	first := byCount(t, fill(t, db.Empty(), bucketMax+1, largeValue("a")))
	require.NoError(t, db.Commit(t.Context(), first, tipAt(1)))
	second := fill(t, first, 1, "")
	want := contentOf(t, second)
	require.NoError(t, db.Commit(t.Context(), byCount(t, second), tipAt(2)))

	require.NoError(t, db.Commit(t.Context(), second, tipAt(2)))
	require.NoError(t, db.Prune(t.Context(), 2))
	requireContent(t, want, second)

	require.NoError(t, db.Commit(t.Context(), fill(t, second, 1, "b"), tipAt(3)))
	require.NoError(t, db.Prune(t.Context(), 3))
	require.Equal(t, []int{3}, heightsOf(db))
	requireExact(t, db)
}

func TestRollbackEndsTheWaitForARepeatedCommit(t *testing.T) {
	db := open(t, store.NewMemory(), 0)
	tree := fill(t, db.Empty(), 2, largeValue("a"))
	require.NoError(t, db.Commit(t.Context(), db.Empty(), tipAt(1)))
	require.NoError(t, db.Commit(t.Context(), byCount(t, tree), tipAt(100)))
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(100)))
	_, err := db.Rollback(t.Context(), 1)
	require.NoError(t, err)
	require.NoError(t, db.Commit(t.Context(), db.Empty(), tipAt(2)))
	require.NoError(t, db.Prune(t.Context(), 2))
	require.Equal(t, []int{2}, heightsOf(db))
}

// v0.10.0 refuses a store that has a version of any format but 1.
func TestOnlyAVersionWithNewPagesHasTheNewFormat(t *testing.T) {
	db := open(t, store.NewMemory(), 1)
	formatAfter := func(tree Tree) byte {
		require.NoError(t, db.Commit(t.Context(), tree, tipAt(int(db.lastSeq))))
		return dump(t, db.store)[string(db.versionKey(db.lastSeq))][0]
	}
	small := fill(t, db.Empty(), 500, "a")
	require.EqualValues(t, 1, formatAfter(small))
	large := fill(t, small, 1, largeValue("a"))
	require.EqualValues(t, 2, formatAfter(large))
	require.EqualValues(t, 1, formatAfter(fill(t, large, 1, "a")))
}

func TestOnlyWhatExceedsAPageGetsALayout(t *testing.T) {
	for extra := range 2 {
		require.Equal(t, extra > 0, withBytes(t, bucketMax, bucketBytesMax+extra).root.isBranch())
		require.Equal(t, extra > 0, withBytes(t, 1, bucketBytesMax+extra).root.isLargeEntry())
	}
}

func TestBranchWithADamagedLayoutIsCorrupt(t *testing.T) {
	db := open(t, store.NewMemory(), 0)
	n := fill(t, db.Empty(), 20, largeValue("a")).root
	body := appendPage(nil, *n.unsaved.Load())
	_, err := db.decodePage(n, body)
	require.NoError(t, err)
	for i := range body {
		damaged := slices.Clone(body)
		damaged[i] ^= 1
		_, err := db.decodePage(n, damaged)
		require.ErrorIs(t, err, ErrCorrupt, "byte %d", i)
	}
}

// balancesAndDocuments is a committed state of 2,400 balances and 600 documents.
type balancesAndDocuments struct {
	st   *spy
	tree Tree
}

const balances = 2400

func balanceKey(i int) []byte { return fmt.Append(nil, "balance/", i) }

func newBalancesAndDocuments(t *testing.T, documentBytes int, upgraded bool) *balancesAndDocuments {
	s := &balancesAndDocuments{st: &spy{Memory: store.NewMemory()}}
	db, err := Open(t.Context(), s.st, Config{Keep: 1})
	require.NoError(t, err)
	var entries []Entry
	for i := range balances {
		entries = append(entries, Entry{balanceKey(i), []byte{1}})
	}
	for i := range 600 {
		entries = append(entries, Entry{fmt.Append(nil, "document/", i), make([]byte, documentBytes)})
	}
	s.tree, err = db.Empty().Update(entries...)
	require.NoError(t, err)
	if upgraded {
		s.tree = byCount(t, s.tree)
	}
	require.NoError(t, db.Commit(t.Context(), s.tree, tipAt(0)))
	return s
}

// bytesPerBalance sets 200 balances in blocks of 50, and returns the bytes written for each, pruning included.
func (s *balancesAndDocuments) bytesPerBalance(t *testing.T, first int, value string) int {
	const blocks, each = 4, 50
	db, before := s.tree.db, s.st.writtenBytes
	for block := range blocks {
		var changes []Entry
		for i := range each {
			changes = append(changes, Entry{balanceKey(first + block*each + i), []byte(value)})
		}
		var err error
		s.tree, err = s.tree.Update(changes...)
		require.NoError(t, err)
		require.NoError(t, db.Commit(t.Context(), s.tree, tipAt(int(db.lastSeq))))
	}
	return (s.st.writtenBytes - before) / (blocks * each)
}

func TestBytesWrittenForABalance(t *testing.T) {
	for _, c := range []struct {
		documentBytes int
		upgraded      bool
		bytesMax      int
	}{{64, false, 1000}, {6400, false, 3000}, {64_000, false, 1000}, {64_000, true, 1000}} {
		t.Run(fmt.Sprintf("documents=%d/upgraded=%v", c.documentBytes, c.upgraded), func(t *testing.T) {
			s := newBalancesAndDocuments(t, c.documentBytes, c.upgraded)
			if c.upgraded {
				t.Logf("the write that splits an old page takes %d bytes", s.bytesPerBalance(t, 0, "2"))
			}
			changed := s.bytesPerBalance(t, 0, "3")
			t.Logf("a changed balance takes %d bytes", changed)
			require.LessOrEqual(t, changed, c.bytesMax)
			if c.upgraded { // new keys would meet further old pages
				return
			}
			added, deleted := s.bytesPerBalance(t, balances, "1"), s.bytesPerBalance(t, balances, "")
			t.Logf("a new balance takes %d bytes, and a deleted one %d", added, deleted)
			require.LessOrEqual(t, max(added, deleted), c.bytesMax)
		})
	}
}
