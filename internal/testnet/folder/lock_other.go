//go:build !unix || aix || solaris

package folder

import (
	"io"
	"os"
)

// TryLock takes no lock, because the system has no flock. A store still has its own.
func TryLock(path string) (io.Closer, error) { return os.Open(path) }
