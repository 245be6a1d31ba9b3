//go:build unix

package fdlimit

import (
	"math"
	"syscall"
)

// Max returns how many descriptors the process may have open.
func Max() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}
