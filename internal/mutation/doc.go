// Package mutation finds out whether a transaction body has changed a value that it read from a
// Var. A [Watch] hashes the memory that a value leads to when it is read, and again when the body
// ends. It compares bytes at fixed addresses, so NaNs and the order of maps make no difference.
//
// # Concurrency
//
// A Watch is for one goroutine at a time. The caller keeps writers away from the watched values,
// but need not keep them away from the spare capacity of slices.
//
// # Limits
//
// Functions, channels and handles (see [IsHandle]) are not followed. The work for one value is
// bounded, so a change deep inside a large value can be missed. So can a write of the same bytes.
package mutation
