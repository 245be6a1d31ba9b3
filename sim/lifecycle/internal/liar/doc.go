// Package liar makes a correct replica of any Byzantine protocol lie in size, round, time and order, and
// replay what it has heard. It works through package hosttap.
//
// # Concepts
//
// Every machine of a run has a [Member], which behaves until it is given [Lies]. Forged facts go straight
// to the other replicas, in the name of a peer that does not exist. That stands for a relay that the liar
// can replace at will, so no ban ends the lies.
//
// # Concurrency
//
// It runs in the simulator, whose tasks share plain memory.
//
// # Errors
//
// A message that a replica has no room for is lost. Functions fail only when their context ends.
//
// # Limits
//
// The lies are random. Those that aim at a protocol's voting rules are in package assure.
package liar
