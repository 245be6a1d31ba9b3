// Package erase converts between a user's types and the interface values that Synod's internals hold.
//
// Go compiles the methods of a generic type again in every package that can reach the type, even
// through private fields. The generic types of chainsel, mempool and node are therefore thin facades
// over internals that hold states and transactions as any. See docs/adr/0038-compile-once.md.
package erase
