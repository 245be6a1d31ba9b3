// Package measure compares two implementations in the benchmarks of the p2p packages.
//
// # Limits
//
// It measures wall time, so only the ratio means anything on a busy machine.
package measure
