// Package secretfile reads the short text files that hold private keys.
//
// # Concurrency
//
// The package has no state.
//
// # Errors
//
// An error names the file, and never shows any of its text.
//
// # Limits
//
// A file has at most 2,048 bytes.
package secretfile
