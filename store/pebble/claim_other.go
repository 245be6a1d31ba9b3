//go:build !linux

package pebble

import (
	"context"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockForWriting takes pebble's own lock. Only Linux can also claim the directory.
func lockForWriting(_ context.Context, path string) (io.Closer, error) {
	return vfs.Default.Lock(path)
}
