// Package agecipher encrypts account keys in the armored age format, with scrypt, so the age command can
// recover them too. [Cipher] is the default of spec.Ledger.KeyCipher.
//
// # Concurrency
//
// The package has no state.
//
// # Errors
//
// No error holds a passphrase or a part of the plaintext.
//
// # Limits
//
// A passphrase cannot be empty. Each use takes 256 MiB of memory, and a file can ask for up to 1 GiB.
package agecipher
