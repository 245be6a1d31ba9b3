// Package gap coordinates the sessions that fetch the blocks missing from a log protocol's chain.
//
// # Concurrency
//
// Any number of sessions may offer to fill a [Gap]. One fetches at a time, unless it is slow, or its peer
// is public and the other's is essential. One appends at a time.
//
// # Errors
//
// [Gap.Close] returns the error given to [Gap.Fail].
//
// # Limits
//
// A Gap holds no blocks.
package gap
