// Package upgrade tests today's programs against those of a release, as real processes on loopback.
// The stored networks, services and ABCI nodes of every release open and continue. Those of the newest
// also survive rolling upgrades under load, and none of its commands, flags, routes, JSON keys or metrics
// has disappeared unless breaks.txt says so.
//
// The tests need the build tag wide, today's programs, and a release's programs or recordings.
// `bash .ci/compat` provides those and runs the tests.
package upgrade
