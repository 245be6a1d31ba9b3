// Package attach runs the attachments of a node, so that nothing in one can stop consensus or another. Every
// validator runs the same code, so one bad query or block would otherwise stop them all.
//
// Each call gets a scope, a network and a mesh.Run of its own. That network is a part of the node's. It has
// the streams of the attached protocols, and can neither ban, disconnect nor retain a peer.
// docs/attach.md has the rules as a user sees them.
//
// # Concurrency
//
// The node runs [Attachment.Run] on a task of its own. Each call has a mesh.Inbox on the node's network,
// and empties it whatever the attached code does, so the node's streams never wait for that code.
// A call of Attach begins only after the scope of the previous has ended.
//
// # Errors
//
// Run returns only the error of its context. Failures go to the health monitor and to Config.Failed.
//
// # Limits
//
// There are at most 16 attached streams with a peer in each direction, which the attachments of a [Group]
// share. The processors, the memory and the disk are shared with the node. Go cannot end a task that
// ignores its context, so such a task prevents the next call of Attach, and delays the node's end.
package attach
