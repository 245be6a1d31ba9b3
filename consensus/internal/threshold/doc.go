// Package threshold makes threshold BLS keys without a trusted dealer, and signs with them.
//
// # Concepts
//
// A member deals a [Sharing]: commitments to the coefficients of a secret polynomial, and its value
// for each share of each member, encrypted by adding a one-time pad that only the two know. Sharings add up. If one
// of the dealers of a sum is correct, no party ever holds its secret key. A member recovers its share
// from the public sum and its own long-term key, so there is no secret to store.
//
// Only its recipient can check an encrypted share. A dealer answers a complaint by dealing again
// with that share open, which everyone can check. Agreeing on a sum is the caller's task.
//
// # Concurrency
//
// All functions are deterministic and safe for concurrent use.
//
// # Errors
//
// A sharing from outside must pass [Group.Parts] before any other use, and a dealing must also pass
// [Group.CheckDealing].
//
// # Limits
//
// The last dealer can bias the public key, but cannot predict signatures. The library's scalar
// multiplication is not constant-time. A sharing has 32 bytes per share and 100 per coefficient.
//
// # Sources
//
// This is Pedersen's key generation from Feldman's verifiable secret sharing. Signatures are in G1
// of BLS12-381 and keys in G2. Fields, curves, hashing to the curve and the pairing are those of
// consensys/gnark-crypto. drand/kyber has the secret sharing too, but is under the MPL, and circl is slower.
package threshold
