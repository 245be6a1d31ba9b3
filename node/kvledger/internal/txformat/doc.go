// Package txformat encodes and signs an account's transaction. It is apart from package kvledger, so
// that a wallet can sign without importing a node. docs/formats.md specifies the bytes.
//
// # Limits
//
// It checks neither the size of a transaction nor its arguments. A node checks both.
package txformat
