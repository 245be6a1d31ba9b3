// Package passphrase reads passphrases, and encrypts account keys with a program's cipher. The plaintext
// is an ordinary key file.
//
// # Concurrency
//
// The package has no state.
//
// # Errors
//
// No error holds a passphrase or a part of a secret key.
//
// # Limits
//
// A passphrase has at most 1,024 bytes.
package passphrase
