// Package salted makes Ed25519 signatures that differ by a salt. Two wallets that sign equal payments
// then get different transactions, in a format that has no field for a salt.
//
// The salt is hashed with the secret key and the message into the signature's nonce. It need be neither
// secret nor unique, and verifiers see an ordinary signature.
package salted
