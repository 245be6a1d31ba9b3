// Package signing binds a hosted protocol's signatures to a chain, for engines and light clients.
// A [Guard] stands between a node and an external signer.
//
// # Concurrency
//
// A Guard keeps its state in Vars. All other values are immutable.
//
// # Errors
//
// A key that cannot be parsed counts as a bad signature.
//
// # Limits
//
// Keys are ed25519 keys.
package signing
