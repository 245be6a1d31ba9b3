// Package gate holds the signed facts that a replica has admitted in one epoch, and decides which
// others are of use. It verifies no signatures, and has neither a clock nor a store.
//
// # Invariants
//
// [Gate.Check] verifies that:
//
//   - No held fact is outdated, and none is held twice.
//   - The indices by view and by citation list exactly the held facts.
//
// # Concurrency
//
// A Gate belongs to one task. Other tasks may read the results of [Gate.Held].
//
// # Errors
//
// An error of Check is a bug in the host.
//
// # Limits
//
// An author gets two values in a slot and Kind.FactsMax facts in a view. Any further fact must repeat
// a value that others have signed, so faulty members cannot add values without end.
package gate
