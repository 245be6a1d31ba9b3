// Package keycodec encodes table keys so that their bytes sort as their values do.
//
// # Errors
//
// Append refuses a type that is no key.
//
// # Limits
//
// A key is a string, an integer, or an array or struct of keys. Arrays and structs sort by their
// first element, then by their second, and so on. The encoding is the same on all architectures.
package keycodec
