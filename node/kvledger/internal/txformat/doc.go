// Package txformat encodes and signs an account's transaction. It is apart from package kvledger, so
// that a wallet can sign without importing a node. docs/formats.md specifies the bytes.
package txformat
