//go:build !unix

package fdlimit

import "math"

// Max returns how many descriptors the process may have open.
func Max() int { return math.MaxInt32 }
