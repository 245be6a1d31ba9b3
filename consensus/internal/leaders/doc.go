// Package leaders is what the BFT protocols share to choose leaders by weight while the members change.
//
// # Concepts
//
// Regular turns follow the host's rotation, through a [Sequence]. A member earns them with its weight
// over time, and cannot get one by moving stake to the right key. Only the replacement for a failed
// leader is a [Draw], which is predictable. [Names] lets a decided value refer to members across epochs.
//
// # Concurrency
//
// A Sequence belongs to one task. Everything else is pure.
//
// # Errors
//
// There are none: unknown and incomplete names are skipped.
//
// # Limits
//
// A draw, and each new height of a sequence, take time in proportion to the number of members.
package leaders
