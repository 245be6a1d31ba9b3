// Package pacing derives waits from a [consensus.Pacemaker].
package pacing
