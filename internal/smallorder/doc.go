// Package smallorder recognizes the Ed25519 keys for which anybody can sign, such as the zero key.
//
// # Limits
//
// Its answers decide which transactions are valid, so they must not change.
package smallorder
