// Package passphrase encrypts account keys in the age format, with scrypt. The plaintext is an ordinary key
// file, so the age command can recover it too.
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
// A passphrase has 1 to 1,024 bytes. Each use takes 256 MiB of memory, and a file can ask for up to 1 GiB.
package passphrase
