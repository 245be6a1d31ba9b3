// Package compat offers the API of github.com/anacrolix/stm v0.5 on Synod's engine. A program
// migrates by changing its import:
//
//	import stm "github.com/synodkit/synod/stm/compat"
//
// # Concepts
//
// Transactions and Vars are Synod's under other names, so one transaction can use both APIs.
// [Tx.Native] and [Var.Native] convert one way, [WrapTx] and [WrapVar] the other.
// [AtomicallyContext] adds cancellation.
//
// # Concurrency
//
// Vars are safe for concurrent use. An operation may run several times and must have no effects
// other than on Vars. Unlike in anacrolix/stm, it never sees an inconsistent state.
//
// # Errors
//
// Only AtomicallyContext returns an error, that of its context. A panic in an operation undoes it
// and reaches the caller.
//
// # Limits
//
// An operation must not start another transaction, by [Atomically], [AtomicSet] or otherwise.
// Functions without a context panic on a simulated task; use AtomicallyContext there.
//
// The library's expvar counters, its pprof profile and its VarValue interface, which none of its
// functions accepts or returns, have no counterpart. Of its subpackages, stmutil's containers work
// with either engine, its ContextDoneVar is [ContextDoneVar] here, and gate.Limiter replaces rate.
package compat
