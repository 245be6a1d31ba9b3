// Package session is the replicated table that lets a service apply each command exactly once.
//
// # Concepts
//
// A session has one [Batch] in flight, and the [Table] keeps the results of its last one. The clock
// counts the commands applied. Sessions need no registration and no timeout: a batch carries a clock
// value from before it was first sent. If its session is unknown, and no session that was used after
// that value has been evicted, the batch is certainly new. Otherwise it is refused as [Expired].
//
// # Concurrency
//
// A Table belongs to one task. Its records are immutable and may be shared.
//
// # Errors
//
// Decoders return the errors of package cbor.
//
// # Limits
//
// The least recently used session is evicted beyond [SessionsMax] sessions, but a key with a [Retention]
// stays until that is over. Beyond [LargeBytesMax]
// the oldest large results are dropped, but their sessions stay. All constants here decide what
// replicas compute, so they must never change.
//
// # Sources
//
// Ongaro's dissertation, section 6.3.
package session
