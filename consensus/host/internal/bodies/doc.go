// Package bodies holds the undecided bodies of a replica. It knows which are valid, which are missing,
// and how they descend from the last decision.
//
// Bodies are kept by mark and sweep. The host calls [Set.Unmark], then [Set.Need] for each body that an
// open request depends on, and then [Set.Sweep]. A valid body also stays until a decision rules it out.
//
// # Invariants
//
// [Set.Check] verifies that:
//
//   - On a voting replica, each valid undecided body is in the journal.
//   - Only needed bodies are listed as missing.
//   - Unless bodies are unordered, the tree of valid ones is rooted at the last decision.
//
// # Concurrency
//
// A Set belongs to one task. Other tasks may read the exported fields of a [Body].
//
// # Errors
//
// [Open] returns the errors of the store. An error of Check is a bug in the host.
//
// # Limits
//
// A position with more than 4,096 undecided ancestors waits for a decision.
package bodies
