// Package adversary runs real replicas of any protocol on a network that reads their messages and
// chooses the fate of each. It needs nothing from a protocol beyond what package host needs.
//
// # Concepts
//
// Each method of [Subject] is one kind of seeded simulation. There are no sessions: once per tick,
// the network collects what the replicas have sent and delivers what is due.
//
// A faulty member signs what its replicas say, what correct members say, and altered copies of both.
// Its twin is a replica that is told lies: all members seem to agree with it. The twin therefore
// leaves rounds alone, and builds well-formed proposals on stale locks and certificates. The lies have
// no valid signatures, so they cannot convince a correct member.
//
// An observer receives every message at once. It decides whatever anyone could, so a run finds a
// disagreement even if no member has seen the first decision.
//
// # Concurrency
//
// Runs share nothing. Within one, the simulator runs one task at a time.
//
// # Errors
//
// A failed run reports the broken property, the members, and the last events.
//
// # Limits
//
// Direct messages are lost, delayed and repeated, but not forged. The protocol picks its leaders; the
// adversary picks which members are faulty and which rounds fail.
package adversary
