// Package valuecodec encodes an application's values so that they read back alike on every machine.
// It reads all that chain.Marshal has written, takes a big.Int of any size, and moves times to UTC.
//
// # Concurrency
//
// The package has no state.
//
// # Errors
//
// An error names the type, and the part of the value that would be lost.
//
// # Limits
//
// Types must pass roundtrip.CheckType. Nil and empty slices or maps are one value, and times have
// whole seconds. What the package accepts is part of consensus, and must not change.
package valuecodec
