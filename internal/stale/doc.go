// Package stale makes a proposal with an old time lose to a rival.
//
// Such a proposal cannot be refused, since a quorum may be locked on it. So its verdict is put off, and
// meanwhile it counts as work: on a quiet chain no round would end otherwise.
//
// # Concurrency
//
// [Proposals] belongs to the host's application task. Any task may call [Proposals.WantsRival].
//
// # Errors
//
// The only error is *host.Later.
//
// # Limits
//
// A rival wins only if the network is timely and a correct member gets its turn within the wait. Each
// proposal that the host has admitted takes at most one entry, until its height is decided.
package stale
