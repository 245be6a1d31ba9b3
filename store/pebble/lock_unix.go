//go:build unix

package pebble

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// lockForReading takes a shared lock, which excludes pebble's own and needs no right to write.
// If the file is missing, it returns nil and leaves it so.
func lockForReading(path string) (io.Closer, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_RDLCK}); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
