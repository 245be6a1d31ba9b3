// Package decisions is the decision log of a replica: the stored decisions, the [Tip] that they lead
// to, and the application's recent state digests. It verifies no certificates.
//
// The host calls [Log.Append] before the application sees a decision, and [Log.Advance] afterwards. An
// application that writes to the same store is thus never ahead of the log.
//
// # Invariants
//
// No decision above the height of [Log.AllowPruning] is deleted. [Log.Check] verifies that:
//
//   - The log ends at the tip, and the decisions in memory lead up to it without a gap.
//   - The state digests end with that of the tip.
//
// # Concurrency
//
// A Log belongs to one task. [Reader], [Range], [Digests] and Tip are immutable.
//
// # Errors
//
// Errors are those of the store, or wire.ErrMessage for a corrupt tip.
//
// # Limits
//
// Eight decisions stay in memory. Advance waits for a store that is further behind.
package decisions
