//go:build !unix || aix || solaris

package main

import (
	"io"
	"os"
)

// tryLock takes no lock, because the system has no flock. A store still has its own.
func tryLock(path string) (io.Closer, error) { return os.Open(path) }
