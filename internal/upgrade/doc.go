// Package upgrade tests the current testnet binary against the binary of the last release, as
// real processes on loopback: stored networks open and continue, a network survives a rolling
// upgrade under load, and no command, flag, JSON key or metric has disappeared.
//
// The tests need both binaries. `bash .ci/compat` builds them and runs the tests.
package upgrade
