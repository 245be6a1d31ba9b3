// Package signing binds a hosted protocol's signatures to a chain, for engines and light clients.
//
// # Concurrency
//
// All functions are pure.
//
// # Errors
//
// A key that cannot be parsed counts as a bad signature.
//
// # Limits
//
// Keys are ed25519 keys.
package signing
