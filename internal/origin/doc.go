// Package origin keeps the nodes of two histories apart after a restore of all members.
//
// The restore stores an [Origin]. A node that has one, or has followed certificates into its era, calls [Gate.Check]
// before it opens or serves any other session with a peer. Every node answers with [Gate.Serve]. Only such a node refuses anybody,
// so a peer's word can end no connection but its own, and a chain that was never restored sends nothing.
//
// # Concurrency
//
// A Gate is safe for concurrent use.
//
// # Errors
//
// A refusal matches handshake.ErrRefused. It is no violation, and nothing is stored of it.
//
// # Limits
//
// A peer that has not passed the checkpoint cannot tell a trial restore from a real one. For the rules
// and their reasons, see docs/adr/0073-eras-and-strict-epochs.md.
package origin
