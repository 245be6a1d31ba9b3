package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/unprivileged"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// requireOnly checks that a file has a content, and that nothing lies beside it.
func requireOnly(t *testing.T, path, want string) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(content))
	entries, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	require.Len(t, entries, 1)
}

func requireMode(t *testing.T, path string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	if runtime.GOOS != "windows" {
		require.Equal(t, want, info.Mode().Perm())
	}
}

func TestCreateNeverReplaces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	require.NoError(t, Create(path, []byte("first"), 0o600))
	err := Create(path, []byte("second"), 0o644)
	require.ErrorIs(t, err, fs.ErrExist)
	require.NotContains(t, err.Error(), TempPrefix)
	requireOnly(t, path, "first")
	requireMode(t, path, 0o600)
}

func TestAFileIsReplacedWholeOrNotAtAll(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	require.NoError(t, Replace(path, []byte("first"), 0o600))
	require.NoError(t, Replace(path, []byte("second"), 0o644))
	requireOnly(t, path, "second")
	requireMode(t, path, 0o644)

	failure := errors.New("the source has failed")
	require.ErrorIs(t, Stream(path, 0o644, func(f *os.File) error {
		require.True(t, strings.HasPrefix(filepath.Base(f.Name()), TempPrefix))
		requireMode(t, f.Name(), 0o600)
		_, err := f.WriteString("half")
		return errors.Join(err, failure)
	}), failure)
	requireOnly(t, path, "second")
}

func TestAWriterInBetweenDoesNotMixContents(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	require.NoError(t, Stream(path, 0o600, func(f *os.File) error {
		_, err := f.WriteString("slow")
		return errors.Join(err, Replace(path, []byte("the fast writer"), 0o600))
	}))
	requireOnly(t, path, "slow")
}

func TestUpdateRemovesWhatACrashHasLeft(t *testing.T) {
	path := filepath.Join(t.TempDir(), "generation")
	require.NoError(t, os.WriteFile(path+".tmp", []byte("longer than the next"), 0o600))
	require.NoError(t, Update(path, []byte("7")))
	requireOnly(t, path, "7")
}

func TestMissingHardLinksAreNamed(t *testing.T) {
	path := filepath.Join("stick", "key")
	for _, errno := range []syscall.Errno{syscall.EPERM, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS} {
		err := explainLink(&os.LinkError{Op: "link", Err: errno}, path)
		require.ErrorContains(t, err, "the file system of stick has no hard links")
		require.ErrorIs(t, err, errno)
	}
	for _, errno := range []syscall.Errno{syscall.EACCES, syscall.ENOSPC} {
		other := &os.LinkError{Op: "link", Err: errno}
		require.Same(t, other, explainLink(other, path))
	}
}

func TestTheParentOfEachNewDirectoryIsSynced(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, "data", "node")
	var synced []string
	note := func(dir string) error { synced = append(synced, dir); return nil }
	for range 2 {
		require.NoError(t, makeDir(dir, note))
		require.Equal(t, []string{root, filepath.Dir(dir)}, synced)
	}
	requireMode(t, dir, 0o700)
	requireMode(t, filepath.Dir(dir), 0o700)

	file := filepath.Join(dir, "file")
	require.NoError(t, Create(file, nil, 0o600))
	require.ErrorContains(t, MakeDir(file), file)
	require.ErrorIs(t, makeDir(filepath.Join(root, "other"), func(string) error { return syscall.EIO }), syscall.EIO)
}

func TestOnlyAMissingKindOfSyncIsIgnored(t *testing.T) {
	for errno, ignored := range map[syscall.Errno]bool{
		syscall.EINVAL: true, syscall.ENOTSUP: true, syscall.EACCES: true, syscall.EIO: false, syscall.ENOSPC: false,
	} {
		require.Equal(t, ignored, cannotSync(&fs.PathError{Op: "sync", Err: errno}), errno)
	}
}

// Whoever records a key, a vote or a payment must learn that a power loss could undo it.
func TestOnlyAStreamSucceedsInADirectoryThatCannotBeSynced(t *testing.T) {
	unprivileged.Enter(t)
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o300))
	defer os.Chmod(dir, 0o700)
	require.ErrorIs(t, Create(filepath.Join(dir, "key"), nil, 0o600), fs.ErrPermission)
	require.ErrorIs(t, Replace(filepath.Join(dir, "payment"), nil, 0o600), fs.ErrPermission)
	require.ErrorIs(t, Update(filepath.Join(dir, "generation"), nil), fs.ErrPermission)
	require.NoError(t, Stream(filepath.Join(dir, "backup"), 0o600, writing(nil)))
	require.NoError(t, MakeDir(filepath.Join(dir, "backups")))
}
