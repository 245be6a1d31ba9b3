// Package pacing derives waits from a [consensus.Pacemaker].
//
// # Limits
//
// A wait is above zero only if the second round's timeout is, which the host checks.
package pacing
