package pebble

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// claimAsAnother claims dir as a writer that has lost its file LOCK. To the kernel, each descriptor is another owner.
func claimAsAnother(t *testing.T, dir string) io.Closer {
	path := filepath.Join(dir, "lost")
	held, err := lockForWriting(t.Context(), path)
	require.NoError(t, err)
	require.NoError(t, os.Remove(path))
	return held
}

func TestAWriterWithoutItsLockFileKeepsOthersOut(t *testing.T) {
	dir := realTempDir(t)
	require.NoError(t, with(dir, Config{}, func(context.Context, *DB) error {
		require.NoError(t, os.Remove(filepath.Join(dir, lockName)))
		moved := dir + "-moved" // this process knows its own locks by their paths
		require.NoError(t, os.Rename(dir, moved))
		defer func() { require.NoError(t, os.Rename(moved, dir)) }()
		before := listing(t, moved)
		synctest.Test(t, func(t *testing.T) {
			cfg, err := Config{}.withDefaults()
			require.NoError(t, err)
			_, err = open(t.Context(), moved, cfg)
			require.ErrorIs(t, err, ErrLocked)
			require.ErrorContains(t, err, "its writer still runs")
		})
		require.Equal(t, before, listing(t, moved))
		return nil
	}))
	require.NoError(t, with(dir, Config{}, nothing))
}

func TestAClaimThatEndsSoonIsWaitedFor(t *testing.T) {
	dir := realTempDir(t)
	synctest.Test(t, func(t *testing.T) {
		other := claimAsAnother(t, dir)
		time.AfterFunc(claimWait/2, func() { _ = other.Close() })
		held, err := lockForWriting(t.Context(), filepath.Join(dir, lockName))
		require.NoError(t, err)
		require.NoError(t, held.Close())
	})
}

func TestAClosedClaimEndsAlthoughAChildSharesIt(t *testing.T) {
	dir := realTempDir(t)
	other := claimAsAnother(t, dir)
	shared, err := syscall.Dup(int(other.(claim).dir.Fd()))
	require.NoError(t, err)
	defer syscall.Close(shared)
	require.NoError(t, other.Close())
	require.NoError(t, with(dir, Config{}, nothing))
}

func TestOtherLocksOnTheDirectoryDoNotCount(t *testing.T) {
	dir := realTempDir(t)
	f, err := os.Open(dir)
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
	require.NoError(t, syscall.FcntlFlock(f.Fd(), setDescriptorLock, &syscall.Flock_t{Type: syscall.F_RDLCK}))
	require.NoError(t, with(dir, Config{}, nothing))
}
