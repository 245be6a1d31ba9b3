// Package striped has a map that many transactions can watch. A change of one key wakes only those that
// have read a key of the same stripe, of which there are 4,096.
//
// Unlike a tmap.Map it can be filled outside a transaction, takes any ordered key, and tells absent keys
// apart as finely as present ones.
//
// # Concurrency
//
// Any transaction may use a Map.
//
// # Limits
//
// Stripes are allocated 64 at a time. That wakes the watches of those 64, once.
package striped
