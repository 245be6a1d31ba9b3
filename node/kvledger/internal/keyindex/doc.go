// Package keyindex keeps an ordered set of keys as a B+ tree inside an unordered key-value store.
//
// The tree's nodes are ordinary entries, so they share the store's versions, snapshots and proofs.
//
// # Limits
//
// A node splits when it is full and is deleted when it is empty; nodes are never merged. The layout
// is part of a chain's state root and must not change.
package keyindex
