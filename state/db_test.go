package state

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// referenceRoot is the definition of the root in the package comment.
func referenceRoot(content map[string]string, depth int) chain.Hash {
	if len(content) == 0 {
		return chain.Hash{}
	}
	sides := [2]map[string]string{{}, {}}
	for key, value := range content {
		k, v := sha256.Sum256([]byte(key)), sha256.Sum256([]byte(value))
		if len(content) == 1 {
			return sha256.Sum256(slices.Concat([]byte{0}, k[:], v[:]))
		}
		sides[k[depth/8]>>(7-depth%8)&1][key] = value
	}
	l, r := referenceRoot(sides[0], depth+1), referenceRoot(sides[1], depth+1)
	return sha256.Sum256(slices.Concat([]byte{1}, l[:], r[:]))
}

// Few keys and values make pages split, merge, leave the tree and return.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(long.N(6, 300)) {
		r, st, keys := rand.New(rand.NewPCG(seed, 0)), store.NewMemory(), []int{2, 25, 400}[seed%3]
		db, unpin := open(t, st, 4), func() {}
		require.NoError(t, db.Commit(t.Context(), db.Empty(), tipAt(0)))
		models := map[chain.Tip]map[string]string{tipAt(0): {}}
		for height := 1; height < 60; height++ {
			versions := db.Versions()
			base := versions[r.IntN(len(versions))]
			model := maps.Clone(models[base.At])
			require.Equal(t, model, contentOf(t, base.Tree))
			var changes []Entry
			for range r.IntN(1 + keys>>r.IntN(4)) {
				key, value := keyOf(r.IntN(keys)), []string{"", "a", "b"}[r.IntN(3)]
				changes = append(changes, Entry{key, []byte(value)})
				model[string(key)] = value
				if value == "" {
					delete(model, string(key))
				}
			}
			tree, err := base.Tree.Update(changes...)
			require.NoError(t, err)
			require.Equal(t, referenceRoot(model, 0), tree.Root())
			require.NoError(t, db.Commit(t.Context(), tree, tipAt(height)))
			models[tipAt(height)] = model
			value, err := tree.Get(keyOf(1))
			require.NoError(t, err)
			require.Equal(t, model["key 1"], string(value))
			switch versions = db.Versions(); r.IntN(12) {
			case 0:
				db = open(t, st, 4)
			case 1:
				unpin()
				to, err := db.Rollback(t.Context(), versions[r.IntN(len(versions))].At.BlockNo)
				require.NoError(t, err)
				latest, _ := db.Latest()
				require.Equal(t, to.At, latest.At)
			case 2:
				unpin()
				unpin = tree.Pin()
			}
			require.LessOrEqual(t, len(db.Versions()), 5)
			requireExact(t, db)
		}
	}
}

func TestCrashAfterEveryBatch(t *testing.T) {
	st := &spy{Memory: store.NewMemory()}
	db, roots := open(t, st, 2), map[chain.Tip]chain.Hash{}
	for height, letter := range []string{"a", "b", "a"} {
		tree := fill(t, db.Empty(), 40, strings.Repeat(letter, 32<<10))
		require.NoError(t, db.Commit(t.Context(), tree, tipAt(height)))
		roots[tipAt(height)] = tree.Root()
	}
	require.GreaterOrEqual(t, len(st.crashes), 8, "commits and pruning take several batches each")
	_, err := db.Rollback(t.Context(), 1)
	require.NoError(t, err)
	source := fill(t, Tree{}, 41, strings.Repeat("b", 32<<10))
	roots[tipAt(9)] = source.Root()
	_, err = db.Import(t.Context(), bytes.NewReader(slices.Concat(chunksOf(t, source)...)), source.Root(), tipAt(9))
	require.NoError(t, err)
	for i, crashed := range st.crashes {
		db := open(t, crashed, 2)
		requireExact(t, db)
		require.Equal(t, i > 0, len(db.Versions()) > 0)
		for _, v := range db.Versions() {
			require.Equal(t, roots[v.At], v.Tree.Root())
		}
	}
}

func TestCommitAfterFailedCommit(t *testing.T) {
	db := open(t, &spy{Memory: store.NewMemory(), failsBatch: 2}, 2)
	tree := fill(t, db.Empty(), 40, strings.Repeat("a", 32<<10))
	require.ErrorIs(t, db.Commit(t.Context(), tree, tipAt(1)), errDisk)
	require.Empty(t, db.Versions())
	require.NoError(t, db.Commit(t.Context(), fill(t, tree, 30, "b"), tipAt(1)))
	requireExact(t, db)
}

func TestDescendantsOutliveThePruningOfTheirAncestors(t *testing.T) {
	db := open(t, store.NewMemory(), 1)
	trees := []Tree{fill(t, db.Empty(), 300, "a")}
	for i := range 10 {
		trees = append(trees, fill(t, trees[i], 100-10*i, string(keyOf(i))))
	}
	require.Empty(t, dump(t, db.store), "speculation writes nothing")
	want := contentOf(t, trees[10])
	var readers errgroup.Group
	for height, tree := range trees {
		readers.Go(func() error { _, err := trees[10].Prove(keyOf(20 * height)); return err })
		require.NoError(t, db.Commit(t.Context(), tree, tipAt(height)))
		require.Equal(t, want, contentOf(t, trees[10]))
	}
	require.NoError(t, readers.Wait())
	_, err := trees[0].Get(keyOf(0))
	require.ErrorIs(t, err, ErrPruned)
}

func TestReadFailuresAreLocal(t *testing.T) {
	st := &spy{Memory: store.NewMemory()}
	db := open(t, st, 1)
	require.NoError(t, db.Commit(t.Context(), fill(t, db.Empty(), 1000, "a"), tipAt(1)))
	st.reads = 0
	v, _ := open(t, st, 1).Latest()
	require.Zero(t, st.reads, "Open reads no page")
	st.failReads = true
	_, get := v.Tree.Get(keyOf(1))
	_, update := v.Tree.Update(Entry{Key: keyOf(1)})
	_, prove := v.Tree.Prove(keyOf(1))
	var export, all error
	for _, export = range v.Tree.Export() {
	}
	for _, all = range v.Tree.All() {
	}
	for _, err := range []error{get, update, prove, export, all} {
		require.ErrorIs(t, err, ledger.ErrLocal)
		require.ErrorIs(t, err, errDisk)
	}
}

func TestEveryDamagedByteIsNoticed(t *testing.T) {
	st := store.NewMemory()
	db := open(t, st, 1)
	require.NoError(t, db.Commit(t.Context(), fill(t, db.Empty(), 20, "a"), tipAt(1)))
	for key, value := range dump(t, st) {
		for i := 2; i < len(value); i++ { // a page's births come first, and only affect pruning
			damaged, raw, b := st.Reopen(), []byte(value), new(store.Batch)
			raw[i] ^= 1
			b.Put([]byte(key), raw)
			_, err := damaged.Apply(t.Context(), b, store.Visible)
			require.NoError(t, err)
			db, err := Open(t.Context(), damaged, Config{})
			if err == nil {
				v, _ := db.Latest()
				_, err = v.Tree.collect(v.Tree.whole())
			}
			require.ErrorIs(t, err, ErrCorrupt, "byte %d of %q", i, key)
		}
	}
}

func TestBadArgumentsChangeNothing(t *testing.T) {
	ctx, db := context.Background(), open(t, store.NewMemory(), 2)
	tree := fill(t, db.Empty(), 3, "a")
	require.NoError(t, db.Commit(ctx, tree, tipAt(5)))
	before := dump(t, db.store)
	require.NoError(t, db.Commit(ctx, fill(t, db.Empty(), 3, "a"), tipAt(5)))
	require.ErrorIs(t, db.Commit(ctx, db.Empty(), tipAt(5)), ErrVersion)
	require.ErrorIs(t, db.Commit(ctx, tree, tipAt(4)), ErrVersion)
	require.ErrorContains(t, db.Commit(ctx, Tree{}, tipAt(6)), "does not belong")
	_, err := db.Rollback(ctx, 4)
	require.ErrorIs(t, err, ErrVersion)
	for _, e := range []Entry{{}, {Key: make([]byte, KeyBytesMax+1)}, {keyOf(0), make([]byte, ValueBytesMax+1)}} {
		_, err = tree.Update(e)
		require.ErrorIs(t, err, ErrLimit)
	}
	for field, cfg := range map[string]Config{
		"Keep": {Keep: -1}, "CacheBytes": {CacheBytes: -1}, "Prefix": {Prefix: strings.Repeat("p", 257)},
	} {
		_, err = Open(ctx, db.store, cfg)
		require.ErrorContains(t, err, field)
	}
	require.Equal(t, before, dump(t, db.store))
}

func TestCacheKeepsHotPagesOnly(t *testing.T) {
	st := &spy{Memory: store.NewMemory()}
	db, err := Open(t.Context(), st, Config{CacheBytes: 32 << 10})
	require.NoError(t, err)
	tree := fill(t, db.Empty(), 2000, "a")
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
	st.reads = 0
	for range 100 {
		_, err := tree.Get(keyOf(1))
		require.NoError(t, err)
	}
	require.LessOrEqual(t, st.reads, 3)
	require.Len(t, contentOf(t, tree), 2000)
	require.Greater(t, st.reads, 200)
}

func TestStatesSavesOtherHeightsAfterACrash(t *testing.T) {
	ctx, db := t.Context(), open(t, store.NewMemory(), 0)
	var states ledger.States[Tree] = States[Tree]{db, func(t Tree) Tree { return t }, func(t Tree) (Tree, error) { return t, nil }}
	for _, height := range []int{10, 20, 30, 20, 25, 35} {
		require.NoError(t, states.Save(ctx, tipAt(height), fill(t, db.Empty(), height, "a")))
	}
	require.NoError(t, states.Release(ctx, 20))
	for height, kept := range map[int]bool{10: false, 20: true, 25: true, 30: false, 35: true} {
		tree, err := states.Load(ctx, tipAt(height))
		if kept {
			require.NoError(t, err)
			require.Len(t, contentOf(t, tree), height)
		} else {
			require.ErrorIs(t, err, ErrVersion)
		}
	}
	_, err := states.Load(ctx, chain.Tip{BlockNo: 20})
	require.ErrorIs(t, err, ErrVersion)
	require.NoError(t, states.Release(ctx, 99))
	require.Len(t, db.Versions(), 1)
	requireExact(t, db)
}

func TestShutdownDuringAWriteIsNoFailure(t *testing.T) {
	db, shutdown := open(t, store.NewMemory(), 2), errors.New("shutdown")
	tree := fill(t, db.Empty(), 10, "value")
	var interrupted error
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Go("writer", func(ctx context.Context) error {
			<-ctx.Done()
			interrupted = db.Commit(ctx, tree, tipAt(1))
			return interrupted
		})
		return shutdown
	})
	require.EqualError(t, err, "shutdown")
	require.ErrorIs(t, interrupted, context.Canceled)
	require.ErrorIs(t, interrupted, ledger.ErrLocal, "it is still no verdict on a block")
}

func TestAcknowledgedVersionsSurviveAPowerLoss(t *testing.T) {
	ctx, st := t.Context(), &spy{Memory: store.NewMemory(), synced: store.NewMemory()}
	db := open(t, st, 0)
	requireLatest := func(height int) {
		t.Helper()
		v, _ := open(t, st.synced.Reopen(), 0).Latest()
		require.Equal(t, tipAt(height), v.At)
		require.Len(t, contentOf(t, v.Tree), height)
	}
	for height := 1; height <= 3; height++ {
		require.NoError(t, db.Commit(ctx, fill(t, db.Empty(), height, "a"), tipAt(height)))
		requireLatest(height)
	}
	_, err := db.Rollback(ctx, 1)
	require.NoError(t, err)
	requireLatest(1)
	source := fill(t, Tree{}, 9, "b")
	_, err = db.Import(ctx, bytes.NewReader(chunksOf(t, source)[0]), source.Root(), tipAt(9))
	require.NoError(t, err)
	requireLatest(9)
}

func TestVersionStaysUntilItsLastPinIsReleased(t *testing.T) {
	db := open(t, store.NewMemory(), 0)
	tree := fill(t, db.Empty(), 20, "a")
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
	require.NoError(t, db.Commit(t.Context(), fill(t, tree, 20, "b"), tipAt(2)))
	unpinFirst, unpinSecond := tree.Pin(), tree.Pin()
	unpinFirst()
	unpinFirst() // a repeated call releases nobody else's pin
	require.NoError(t, db.Prune(t.Context(), 2))
	require.Len(t, contentOf(t, tree), 20)
	unpinSecond()
	require.NoError(t, db.Prune(t.Context(), 2))
	require.Len(t, db.Versions(), 1)
	require.Empty(t, db.pins)
}

func TestRepeatedCommitFreesThePagesOfItsTree(t *testing.T) {
	db := open(t, store.NewMemory(), 0)
	for range 2 {
		tree := fill(t, db.Empty(), 3, "a")
		require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
		require.Nil(t, tree.root.unsaved.Load())
	}
}

func TestPageLargerThanTheCacheIsNotKept(t *testing.T) {
	st := &spy{Memory: store.NewMemory()}
	db := open(t, st, 0)
	tree := fill(t, db.Empty(), 1, "a")
	require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
	st.reads = 0
	_, err := tree.Get(keyOf(0))
	require.NoError(t, err)
	require.Equal(t, 1, st.reads)
}

func TestMissingStoreAndMissingVersionAreNamed(t *testing.T) {
	_, err := Open(t.Context(), nil, Config{})
	require.ErrorContains(t, err, "the store is missing")
	_, err = open(t, store.NewMemory(), 0).At(1)
	require.ErrorIs(t, err, ErrVersion)
	require.ErrorContains(t, err, "nothing is committed")
}

func TestLaterStoredFormatIsNoCorruption(t *testing.T) {
	raw := version{seq: 1, at: tipAt(1)}.encode(live)
	_, err := decodeVersion(raw)
	require.NoError(t, err)
	raw[0] = storedFormat + 1
	_, err = decodeVersion(raw)
	require.ErrorContains(t, err, "stored format is 3")
	require.NotErrorIs(t, err, ErrCorrupt)
}

// Hashing would never separate the two entries.
func TestPageWithARepeatedEntryIsCorrupt(t *testing.T) {
	db, e := open(t, store.NewMemory(), 0), newEntry(keyOf(0), []byte("a"))
	n := fill(t, db.Empty(), 1, "a").root
	_, err := db.decodePage(n, appendEntries(nil, []*entry{e}))
	require.NoError(t, err)
	_, err = db.decodePage(n, appendEntries(nil, []*entry{e, e}))
	require.ErrorIs(t, err, ErrCorrupt)
}
