// Package recordingtest splits a test of stored data in two: a release's programs write a directory,
// and today's programs open it. The first half runs live, or comes from a recording.
//
// # Concurrency
//
// Parallel tests may share a [Source].
//
// # Limits
//
// A recording has the name of its test, so a test has only one. Stores hold the addresses of their
// peers, so a recording needs the loopback ports on which it was made.
package recordingtest
