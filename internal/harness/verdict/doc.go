// Package verdict collects how far each part of a verification has got, for its last lines.
//
// # Concurrency
//
// A [Record] travels in a context and belongs to one goroutine.
//
// # Errors
//
// There are none. Without a Record in the context, [Note] does nothing.
//
// # Limits
//
// A Record keeps every note.
package verdict
