//go:build unix && !aix && !solaris

package folder

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// TryLock takes an advisory lock on an existing file or directory, or returns ErrInUse. On a file
// system that cannot lock it, it succeeds without a lock.
func TryLock(path string) (io.Closer, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s is %w", path, ErrInUse), f.Close())
	}
	return fileLock{f}, nil
}

type fileLock struct{ file *os.File }

// Close unlocks explicitly: a child process that is just being started shares the descriptor.
func (l fileLock) Close() error {
	_ = syscall.Flock(int(l.file.Fd()), syscall.LOCK_UN)
	return l.file.Close()
}
