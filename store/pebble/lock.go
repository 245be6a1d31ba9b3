package pebble

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	cockroach "github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockedPaths holds the lock files that this process uses. Unix grants a process a lock twice, and
// drops it when the process closes any descriptor of the file. So none may be opened a second time.
var lockedPaths sync.Map

// lockFunc locks a file of the real file system until the result is closed.
type lockFunc func(path string) (io.Closer, error)

// lockDir locks a store's directory. On the real file system it uses take.
func lockDir(disk vfs.FS, dir string, take lockFunc) (*cockroach.Lock, error) {
	if disk == vfs.Default {
		disk = lockingFS{disk, take}
	}
	lock, err := cockroach.LockDirectory(dir, disk)
	var trouble *fs.PathError
	switch {
	case err == nil:
		return lock, nil
	case errors.As(err, &trouble): // the lock file could not be made
		return nil, fmt.Errorf("pebble: open %s: %w", dir, err)
	}
	return nil, fmt.Errorf("%w: %s: %w", ErrLocked, dir, err)
}

// lockingFS keeps lockedPaths.
type lockingFS struct {
	vfs.FS
	take lockFunc
}

func (l lockingFS) Lock(path string) (io.Closer, error) {
	if _, taken := lockedPaths.LoadOrStore(path, true); taken {
		return nil, errors.New("lock held by current process")
	}
	file, err := l.take(path)
	if err != nil {
		lockedPaths.Delete(path)
		return nil, err
	}
	return heldLock{path, file}, nil
}

type heldLock struct {
	path string
	file io.Closer // nil if there was no file to lock
}

func (h heldLock) Close() error {
	defer lockedPaths.Delete(h.path)
	if h.file == nil {
		return nil
	}
	return h.file.Close()
}
