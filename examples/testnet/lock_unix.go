//go:build unix && !aix && !solaris

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// tryLock takes an advisory lock on an existing file or directory, or returns errInUse. On a file
// system that cannot lock it, it succeeds without a lock.
func tryLock(path string) (io.Closer, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s is %w", path, errInUse), f.Close())
	}
	return fileLock{f}, nil
}

type fileLock struct{ file *os.File }

// Close unlocks explicitly: a child process that is just being started shares the descriptor.
func (l fileLock) Close() error {
	_ = syscall.Flock(int(l.file.Fd()), syscall.LOCK_UN)
	return l.file.Close()
}
