package pebble

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/synodkit/synod/env"
)

// These commands of fcntl tie a lock to one descriptor. Package syscall lacks them.
const (
	findDescriptorLock = 36 // F_OFD_GETLK
	setDescriptorLock  = 37 // F_OFD_SETLK
)

const (
	// claimOffset is where a claim begins, which tells it from another program's lock on the directory.
	claimOffset = 0x53594e44

	// claimWait is how long a claim may outlive a killed process. A child that the process was just
	// starting shares the descriptor until it executes its program.
	claimWait  = 2 * time.Second
	claimPause = 10 * time.Millisecond
)

// lockForWriting takes pebble's own lock, and then claims the directory. Pebble's lock is gone once somebody
// deletes its file, or this process reads that. A second writer would then delete the log of the first.
func lockForWriting(ctx context.Context, path string) (io.Closer, error) {
	lock, err := vfs.Default.Lock(path)
	if err != nil {
		return nil, err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	held := claim{dir: dir, lock: lock}
	// A directory takes only shared locks. Each writer locks before it looks for others, so two cannot both pass.
	held.set(syscall.F_RDLCK)
	if err := held.awaitOthers(ctx); err != nil {
		return nil, errors.Join(err, held.Close())
	}
	return held, nil
}

// claim is a descriptor lock on a store's directory, with pebble's lock. It is no flock, because the user's
// program may hold one on that directory.
type claim struct {
	dir  *os.File
	lock io.Closer
}

// set locks or unlocks the directory. A file system that cannot do that has only pebble's lock.
func (c claim) set(kind int16) {
	_ = syscall.FcntlFlock(c.dir.Fd(), setDescriptorLock, &syscall.Flock_t{Type: kind, Start: claimOffset})
}

// awaitOthers returns an error unless all other claims end within claimWait.
func (c claim) awaitOthers(ctx context.Context) error {
	for wait := claimWait; c.isContested(); wait -= claimPause {
		if wait <= 0 {
			return errors.New("its writer still runs, although it no longer holds the file " + lockName)
		}
		if err := env.Sleep(ctx, claimPause); err != nil {
			return err
		}
	}
	return nil
}

// isContested reports whether another claim would keep out an exclusive lock. The kernel reports only one
// lock, so another program's lock over the whole directory can hide a claim.
func (c claim) isContested() bool {
	other := syscall.Flock_t{Type: syscall.F_WRLCK, Start: claimOffset}
	if err := syscall.FcntlFlock(c.dir.Fd(), findDescriptorLock, &other); err != nil {
		return false // see set
	}
	return other.Type != syscall.F_UNLCK && other.Start == claimOffset
}

// Close unlocks before it closes, because a child that is just being started shares the descriptor.
func (c claim) Close() error {
	c.set(syscall.F_UNLCK)
	return errors.Join(c.dir.Close(), c.lock.Close())
}
