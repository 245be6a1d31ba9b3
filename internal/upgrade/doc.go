// Package upgrade tests today's programs against those of a release, as real processes on loopback.
// Stored networks, services and ABCI nodes open and continue, they survive rolling upgrades under
// load, and no command, flag, route, JSON key or metric has disappeared.
//
// The tests need the programs of both trees. `bash .ci/compat` builds them and runs the tests.
package upgrade
