// Package keyring implements host.Keys with a member's Ed25519 key, so that a protocol with a lottery
// or a threshold signature needs no further key files and no registration.
//
//	config.Keys = keyring.New(key, nil) // a host.Config whose IDs are public keys
//
// [Verifier] checks the signatures of such keys.
//
// # Concurrency
//
// A [Ring] is immutable.
//
// # Errors
//
// No proof verifies for a member whose ID is not a valid public key, and nothing is secret that is
// shared with it. Count such a member as Byzantine.
//
// # Limits
//
// There is no forward security: whoever learns the key can compute all its past outputs and secrets.
// The key may also sign, but never a message of exactly 32 bytes that another party chooses, since
// the VRF derives its nonce as Ed25519 would for such a message. Package sign makes only longer ones.
//
// # Sources
//
// The VRF is ECVRF-EDWARDS25519-SHA512-ELL2 of RFC 9381. Shared secrets are HMAC-SHA-256 under the
// result of X25519 (RFC 7748). The curve operations are those of oasisprotocol/curve25519-voi.
package keyring
