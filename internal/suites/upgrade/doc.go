// Package upgrade tests today's programs against those of a release, as real processes on loopback.
// Stored networks, services and ABCI nodes open and continue, they survive rolling upgrades under
// load, and no command, flag, route, JSON key or metric has disappeared.
//
// The tests need the build tag wide, today's programs, and a release's programs or recordings.
// `bash .ci/compat` provides those and runs the tests.
package upgrade
