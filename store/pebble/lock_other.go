//go:build !unix

package pebble

import (
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockForReading takes pebble's own lock, which creates the file.
func lockForReading(path string) (io.Closer, error) { return vfs.Default.Lock(path) }
