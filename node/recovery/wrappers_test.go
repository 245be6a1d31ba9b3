package recovery_test

import (
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// embedding is the obvious wrapper.
type embedding struct{ store.Store }

func bare(db *pebble.DB) store.Store  { return db }
func embed(db *pebble.DB) store.Store { return embedding{db} }

// renaming puts a prefix before each key, and does not tell.
type renaming struct {
	store.Store
	part store.Store
}

func (r renaming) Get(key []byte) ([]byte, error) { return r.part.Get(key) }

func (r renaming) Scan(from, to []byte) iter.Seq2[store.Entry, error] { return r.part.Scan(from, to) }

func (r renaming) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return r.part.Apply(ctx, b, d)
}

func rename(prefix string) func(*pebble.DB) store.Store {
	return func(db *pebble.DB) store.Store { return renaming{db, store.Under(db, prefix)} }
}

// withDir is a wrapper as v0.10.0 asked for.
type withDir struct {
	store.Store
	dir string
}

func (w withDir) Dir() string { return w.dir }

func TestAWrapperSharesTheGuardOfItsStore(t *testing.T) {
	p := newProgram(t)
	for _, p.wrap = range []func(*pebble.DB) store.Store{bare, embed, hide} {
		require.NoError(t, p.run())
	}
	require.NoError(t, os.RemoveAll(p.dir))
	for _, p.wrap = range []func(*pebble.DB) store.Store{bare, embed, hide} {
		require.ErrorIs(t, p.run(), recovery.ErrStale)
	}
}

func TestRenamingWrappersWithOneKeyHaveTheirOwnGuards(t *testing.T) {
	p := newProgram(t)
	for _, prefix := range []string{"a/", "b/", "b/", "a/", "b/"} {
		p.wrap = rename(prefix)
		require.NoError(t, p.run())
	}
	require.NoError(t, os.RemoveAll(p.dir))
	for _, prefix := range []string{"a/", "b/"} {
		p.wrap = rename(prefix)
		require.ErrorIs(t, p.run(), recovery.ErrStale)
	}
}

func TestARenamingWrapperKeepsItsFileOfV0100(t *testing.T) {
	p := newProgram(t)
	p.wrap = func(db *pebble.DB) store.Store { return withDir{rename("a/")(db), db.Dir()} }
	require.NoError(t, errors.Join(os.Mkdir(filepath.Dir(p.defaultFile()), 0o700), os.WriteFile(p.defaultFile(), []byte("7\n"), 0o600)))
	require.ErrorIs(t, p.run(), recovery.ErrStale)
}

func TestAProgramsOwnGuardIsRecognizedThroughWrappers(t *testing.T) {
	p := newProgram(t)
	p.ownGuard, p.wrap = filepath.Join(t.TempDir(), "generation"), embed
	require.NoError(t, p.run())
	require.NoDirExists(t, p.dir+".generation")

	p.wrap = func(db *pebble.DB) store.Store {
		process.MarkOwnGuard(rename("a/")(db))
		return rename("b/")(db)
	}
	p.ownGuard = ""
	require.NoError(t, errors.Join(os.RemoveAll(p.dir), p.run(), os.RemoveAll(p.dir)))
	require.ErrorIs(t, p.run(), recovery.ErrStale, "a guard of other keys replaces none")
}

func TestAStoreWithDirButNoDiskIsRefused(t *testing.T) {
	p := newProgram(t)
	p.wrap = func(db *pebble.DB) store.Store { return withDir{store.NewMemory(), db.Dir()} }
	for _, p.join = range []bool{true, false} {
		require.ErrorContains(t, p.run(), "has the method Dir")
	}
	err := recovery.Rejoin(t.Context(), withDir{store.NewMemory(), p.dir}, recovery.Config{Genesis: p.genesis, Follower: true})
	require.ErrorContains(t, err, "has the method Dir")
}
