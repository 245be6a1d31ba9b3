// Package unixsigner keeps a key in another process, which signs over a Unix socket. To reach another
// machine, forward the socket with SSH.
//
//	config.Key = sign.ExternalKey(public, unixsigner.Socket("/run/signer/socket"))
//
// # Concepts
//
// The protocol is HTTP, with one connection per signature: POST /sign?kind=K&version=V&genesis=HEX, with
// the content as the body. The answer is the 64 bytes of the signature, or an error status with a text.
//
// # Concurrency
//
// Both sides are safe for concurrent use.
//
// # Errors
//
// The handler answers 400 to a malformed request and 403 for a domain that is not allowed. A node shows the
// text in its health.
//
// # Limits
//
// Whoever can open the socket gets signatures in the allowed domains. The signer does not detect double
// votes: the node's store prevents those, so never let two nodes use one key. Content is at most 32 MiB.
package unixsigner
