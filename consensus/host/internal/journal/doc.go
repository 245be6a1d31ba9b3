// Package journal stores the facts and bodies that a member has received.
//
// Rules store their lock, round and decision, but not the facts that led to them, whose authors may
// never come back to repeat them. Without the journal, a restart could leave a lock that nobody can
// vote for, a round that nobody can follow to, or a decision without a certificate.
//
// A record matters only once the rules store a consequence of it. So it goes into their next batch,
// and costs neither a write nor a sync of its own.
//
// # Invariants
//
// A published record is written no later than the next batch of [Journal.Store]. [Journal.Check]
// verifies that a new entry cannot overwrite an earlier one.
//
// # Concurrency
//
// A Journal belongs to one task. Its Store is safe for concurrent use.
//
// # Errors
//
// Errors are those of the store, or wire.ErrMessage for a corrupt entry.
//
// # Limits
//
// [Journal.Tidy] writes the waiting records once they reach 4 MiB.
package journal
