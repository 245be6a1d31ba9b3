// Package opaque changes the state type of a protocol, so that generic code is compiled less often.
//
// # Concepts
//
// Go compiles the methods of a generic type again in every package that can reach the type, even
// through private fields. A protocol therefore exports a [State] in place of its struct of cells:
//
//	type State opaque.State
//
//	//go:noinline
//	func Protocol() host.Family[*State] { return opaque.Family[State](family()) }
//
// An inlined constructor would expose the cells again. Rules are bound to their state once, so they
// run as fast as without the wrapper.
//
// # Concurrency
//
// All functions are pure.
//
// # Errors
//
// Rules panic if they are given a State that their table did not make.
//
// # Limits
//
// A model's properties allocate a slice of states for each call.
package opaque
