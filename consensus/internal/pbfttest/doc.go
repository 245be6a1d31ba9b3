// Package pbfttest has the checks that every Byzantine protocol on top of package pbft must pass.
//
// # Concurrency
//
// Each value belongs to its test's goroutine.
//
// # Errors
//
// Failures of the rules go to the testing.T.
//
// # Limits
//
// The checks script one replica of five members, without a host.
package pbfttest
