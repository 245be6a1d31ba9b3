// Package anacrolix mirrors Vars of github.com/anacrolix/stm to and from Synod's, for code that
// cannot migrate. Code that can change its import should use package stm/compat.
//
// # Concepts
//
// [Mirror] keeps two Vars equal, in one [Direction] or both, through a daemon that a scope owns.
//
// # Concurrency
//
// Mirroring is not atomic across engines. A copy follows its source after a delay and may skip
// values, though never the last. Two Vars written in one transaction are copied separately, so put
// values that belong together in one Var. Values are shared, not cloned.
//
// # Errors
//
// Mirror returns [ErrSimulated] in a simulation. anacrolix/stm cannot hold a nil interface value;
// an attempt to copy one fails Mirror, or later the scope, with [ErrNil].
//
// # Limits
//
// If both Vars change between two copies, [BothWays] keeps Synod's value and discards the other.
// It is therefore unsuitable for a counter or a lock that both sides update.
package anacrolix
