// Package builtin lists the consensus protocols that come with Synod.
//
// # Concurrency
//
// Each call of [Catalog] returns a new value, which the caller may extend.
//
// # Errors
//
// An entry's functions return the errors of its protocol.
//
// # Limits
//
// Importing this package links every protocol. A program that needs one protocol calls catalog.Of instead.
//
// An entry's Check only fails with [errors.ErrUnsupported], because a real check would link the model checker
// and the simulator into every node.
// examples/assure verifies these protocols. So does assure.Of(jolteon.Spec()).Check in a program of your own.
package builtin
