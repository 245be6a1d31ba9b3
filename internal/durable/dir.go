package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// MakeDir makes a directory and its missing parents, for their owner alone. An existing one stays as it is.
func MakeDir(dir string) error { return makeDir(dir, SyncDir) }

func makeDir(dir string, sync func(dir string) error) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return os.MkdirAll(dir, 0o700) // it says why dir is no directory
	}
	if err := makeDir(parent, sync); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil { // unlike Mkdir, it lets another process be first
		return err
	}
	return sync(parent)
}

// SyncDir puts the names in a directory on disk, where the system can do that.
func SyncDir(dir string) error {
	if err := requireSync(dir); !cannotSync(err) {
		return err
	}
	return nil
}

// requireSync is SyncDir for the record of a key, a vote or a payment, whose writer must learn that a
// power loss could undo it.
func requireSync(dir string) error {
	if runtime.GOOS == "windows" { // it can sync no directory
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// cannotSync tells a directory that allows no sync from a failure of the disk. Some network file systems
// have no such sync, and a directory that collects backups may be writable without being readable.
func cannotSync(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission)
}
