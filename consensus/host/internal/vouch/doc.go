// Package vouch signs, verifies and counts the lists with which members vouch for their snapshots and
// state digests. A replica believes an entry once the weight of its signers includes a correct member.
//
// # Concurrency
//
// A [Topic] is safe for concurrent use. A [Tally] belongs to one task.
//
// # Errors
//
// An offer that is malformed, forged or not a member's has no weight. It is not an error.
//
// # Limits
//
// An offer has at most Config.NamesMax entries, and a signer counts once for each.
package vouch
