// Package misbehave makes a correct node silent, slow, lying or greedy, by wrapping its network. It knows
// only table.Frames and the heads of CBOR items, so it covers every session protocol.
//
// # Concurrency
//
// It runs in the simulator, whose tasks share plain memory.
//
// # Errors
//
// It passes on the errors of the network.
//
// # Limits
//
// It changes no byte string, and so nothing that is signed. It cannot announce what its node lacks.
package misbehave
