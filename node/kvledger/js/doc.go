// Package js holds the JavaScript client of kvledger chains, so that a Go program can serve it to
// its web pages. The directory is also an npm package, which README.md describes.
//
// # Limits
//
// The module trusts its node and verifies no proofs. It needs Ed25519 in WebCrypto.
package js
