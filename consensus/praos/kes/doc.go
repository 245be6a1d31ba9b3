// Package kes implements key-evolving signatures: one public key covers [Periods] periods, and a
// secret key that has evolved cannot sign for an earlier one.
//
// It is the sum composition of Malkin, Micciancio and Miner over Ed25519 and BLAKE2b-256, with the
// public keys and signatures of Cardano's Sum6KES. Ed25519 is verified by the rules of ZIP 215.
// gouroboros has the same scheme, but would make every importer depend on a whole Cardano client.
//
// # Concurrency
//
// A [Key] belongs to one task.
//
// # Errors
//
// [ErrPeriod] reports a period that a key cannot reach, and [ErrKey] a damaged encoding.
//
// # Limits
//
// Evolving overwrites the key, but Go may leave copies of old secrets in freed memory. Whoever
// stores a key must destroy its earlier versions.
package kes
