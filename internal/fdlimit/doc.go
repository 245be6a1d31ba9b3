// Package fdlimit tells how many file descriptors the process may use, so that its parts can share them.
//
// # Limits
//
// Where the system sets no limit or does not tell it, the result is math.MaxInt32.
package fdlimit
