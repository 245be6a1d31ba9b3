package process

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/store"
)

type storeIn struct {
	store.Store
	dir string
}

func (s storeIn) Disk() *store.Disk { return &store.Disk{Dir: s.dir} }

func TestPlaceOfTheDefaultGenerationFile(t *testing.T) {
	parent := t.TempDir()
	t.Chdir(parent)
	require.NoError(t, os.Mkdir("db", 0o700))
	for st, want := range map[store.Store]string{
		store.NewMemory():                 "",
		storeIn{dir: ""}:                  "",
		storeIn{dir: "elsewhere"}:         "",
		storeIn{store.NewMemory(), "db/"}: filepath.Join(parent, "db.generation", "generation-a%2Fb"),
	} {
		file, err := DefaultGenerationFile(st, "a/b")
		require.NoError(t, err)
		require.Equal(t, want, file)
	}
	require.DirExists(t, "db.generation")
}

func TestOnlyAReadOnlyParentMovesTheGenerationFileIntoTheStore(t *testing.T) {
	for cause, inside := range map[error]bool{syscall.EROFS: true, fs.ErrPermission: true, syscall.ENOSPC: false} {
		dir := t.TempDir()
		file, err := defaultGenerationFile(storeIn{store.NewMemory(), dir}, "a", func(path string) error { // permissions would not stop root
			if filepath.Dir(path) != dir {
				return &fs.PathError{Op: "mkdir", Path: path, Err: cause}
			}
			return durable.MakeDir(path)
		})
		if inside {
			require.NoError(t, err)
			require.Equal(t, filepath.Join(dir, ".generation", "generation-a"), file)
			require.DirExists(t, filepath.Dir(file))
		} else {
			require.ErrorIs(t, err, cause)
		}
	}
}

func TestTheGenerationFileStaysInsideWhenTheParentBecomesWritable(t *testing.T) {
	st := storeIn{store.NewMemory(), t.TempDir()}
	inside, beside := filepath.Join(st.dir, ".generation"), st.dir+".generation"
	for _, dir := range []string{inside, beside} { // with both, the inner one may have come with an older copy
		require.NoError(t, os.Mkdir(dir, 0o700))
		file, err := DefaultGenerationFile(st, "a")
		require.NoError(t, err)
		require.Equal(t, dir, filepath.Dir(file))
	}
}

func TestTwoGuardsOfOneStoreNeverMakeItStale(t *testing.T) {
	st := storeIn{store.NewMemory(), t.TempDir()}
	var guards []*Guard
	for _, name := range []string{"first", "second"} {
		g, err := OpenGuard(t.Context(), GuardConfig{File: filepath.Join(st.dir, name), Store: st, Key: "k"})
		require.NoError(t, err)
		guards = append(guards, g)
	}
	for _, next := range []int{0, 1, 1, 1, 0, 0, 1} {
		require.NoError(t, guards[next].Advance(t.Context()))
		for _, g := range guards {
			_, err := OpenGuard(t.Context(), g.config)
			require.NoError(t, err)
		}
	}
}

func TestEachPartOfAStoreHasItsOwnGenerationFile(t *testing.T) {
	file, err := DefaultGenerationFile(store.Under(storeIn{store.NewMemory(), t.TempDir()}, "second/"), "a")
	require.NoError(t, err)
	require.Equal(t, "generation-second%2Fa", filepath.Base(file))
}
