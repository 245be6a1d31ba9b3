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
// A node adds the header "Synod-Store: unproven". An [ExclusiveHandler] answers that with 428. The node then
// writes a new random token to its store, has the signer record it by POST /step, and asks again with "proven".
//
// # Concurrency
//
// Both sides are safe for concurrent use.
//
// # Errors
//
// The handler answers 400 to a malformed request and 403 for a domain that is not allowed. A node shows the
// text in its health. 409 to a step says that another copy of the store has signed, and stops the node.
//
// # Limits
//
// Whoever can open the socket gets signatures in the allowed domains. No handler reads votes: the node's
// store prevents double ones, and only an ExclusiveHandler notices copies of that store. It serves callers
// without the header until a node has taken a step. Content is at most 32 MiB.
package unixsigner
