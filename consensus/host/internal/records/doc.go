// Package records names the keys under which the host stores the state of a host.Family. They are a
// stored format: a change must keep existing stores readable.
//
// # Concurrency
//
// A [Space] is immutable, and as safe for concurrent use as its store.
//
// # Errors
//
// All errors are those of the store or the context.
//
// # Limits
//
// [Space.DeleteRange] is atomic only up to [DeletesMax] keys.
package records
