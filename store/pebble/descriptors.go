package pebble

import (
	"sync/atomic"

	"github.com/synodkit/synod/internal/fdlimit"
)

// The bounds of one store's open files. A read of a table that is not open costs many times as much.
const (
	openFilesMin = 256
	openFilesMax = 8192
)

// reservedFiles is the sum of the shares of all open stores.
var reservedFiles atomic.Int64

// reserveFiles returns a new store's share of the descriptors: half of what the others have left of a quarter.
func reserveFiles() int {
	for {
		reserved := reservedFiles.Load()
		left := int64(fdlimit.Max()/4) - reserved
		share := min(max(left/2, openFilesMin), openFilesMax)
		if reservedFiles.CompareAndSwap(reserved, reserved+share) {
			return int(share)
		}
	}
}

func releaseFiles(share int) { reservedFiles.Add(-int64(share)) }
