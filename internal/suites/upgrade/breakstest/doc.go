// Package breakstest reads the list of intended breaks, [File]. Each line names something of the newest
// release that no longer works, quotes its step in [Manual], and says how to carry that step out.
//
// # Concurrency
//
// Parallel tests may share a [List].
//
// # Errors
//
// A malformed line fails the test that loads the list.
//
// # Limits
//
// [Load] finds the list from a test's directory, which must be directly below internal/suites.
package breakstest
