package pebble

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

const mountPointVariable = "SYNOD_TEST_MOUNT_POINT"

// rerunInMountNamespace runs the test again in a process whose mounts nobody else sees.
func rerunInMountNamespace(t *testing.T) {
	var out strings.Builder
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=2m")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), mountPointVariable+"="+t.TempDir()), &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	if err := cmd.Start(); err != nil {
		t.Skip("no user namespaces here:", err)
	}
	require.NoError(t, cmd.Wait(), &out)
	if strings.Contains(out.String(), "--- SKIP") {
		t.Skip(&out)
	}
}

// With large memtables the log fills the disk; with small ones, a flush or a compaction does.
func TestReallyFullDisk(t *testing.T) {
	dir := os.Getenv(mountPointVariable)
	if dir == "" {
		rerunInMountNamespace(t)
		return
	}
	for _, cfg := range []Config{{}, {MemTableBytes: 1 << 16}} {
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=2m"); err != nil {
			t.Skip("cannot mount a tmpfs:", err)
		}
		durable, err := fillDisk(dir, cfg)
		require.ErrorIs(t, err, store.ErrFailed)
		require.ErrorIs(t, err, syscall.ENOSPC)
		require.NotEmpty(t, durable)

		require.ErrorIs(t, os.WriteFile(dir+"/ballast", make([]byte, 2<<20), 0o600), syscall.ENOSPC)
		for _, free := range []int{0, 16 << 10} { // no room to begin the recovery, then none to finish it
			require.NoError(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT, fmt.Sprint("size=", 2<<20+free)))
			if err = with(dir, cfg, nothing); err != nil || free == 0 {
				require.ErrorIs(t, err, syscall.ENOSPC)
				require.NotErrorIs(t, err, ErrCorrupt)
			}
		}

		require.NoError(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT, "size=64m"))
		require.NoError(t, with(dir, cfg, func(ctx context.Context, db *DB) error {
			for i, want := range durable {
				got, err := db.Get(fmt.Append(nil, i))
				require.NoError(t, err)
				require.Equal(t, want, string(got))
			}
			_, err := load(ctx, db, 10)
			return err
		}))
	}
}

func TestLogsDoNotKeepASmallDiskFull(t *testing.T) {
	dir := os.Getenv(mountPointVariable)
	if dir == "" {
		rerunInMountNamespace(t)
		return
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=100m"); err != nil {
		t.Skip("cannot mount a tmpfs:", err)
	}
	require.NoError(t, with(dir, Config{}, func(ctx context.Context, db *DB) error {
		for range 120 {
			require.NoError(t, putSized(ctx, db, 0, 100_000, store.Durable))
		}
		require.NoError(t, db.Reclaim(ctx))
		free, total, err := db.DiskSpace()
		require.Less(t, total-free, uint64(2<<20))
		return err
	}))
}

// fillDisk writes incompressible values until that fails, and returns the durable ones.
func fillDisk(dir string, cfg Config) (durable []string, err error) {
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 5000)
	err = with(dir, cfg, func(ctx context.Context, db *DB) error {
		for i := range 2000 {
			_, _ = random.Read(value)
			ticket, err := db.Apply(ctx, put(fmt.Sprint(i), string(value)), store.Durable)
			if err == nil {
				err = ticket.Wait(ctx)
			}
			if err != nil {
				return err
			}
			durable = append(durable, string(value))
		}
		return nil
	})
	return durable, err
}

func TestFailedWriteOfATableLeavesNoDescriptor(t *testing.T) {
	percent := debug.SetGCPercent(-1) // a finalizer would close the file
	t.Cleanup(func() { debug.SetGCPercent(percent) })
	registrytest.NoLeaksT(t)
	third := errorfs.OnIndex(2)
	disk := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if isTable(op.Path) && op.Kind == errorfs.OpFileWrite {
			return third.MaybeError(op)
		}
		return nil
	}))
	_, err := fillDisk(t.TempDir(), Config{fs: disk, MemTableBytes: 1 << 16})
	require.ErrorIs(t, err, errorfs.ErrInjected)
}
