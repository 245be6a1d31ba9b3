package stm

import (
	"context"

	"github.com/synodkit/synod/internal/seam"
)

// Peek runs a transaction that cannot wait, and returns its result: tip := stm.Peek(ctx, chain.Tip).
// It cannot fail, and commits even if ctx has ended. Use [Query] for a transaction that may wait.
//
// If q retries all the same, Peek panics in a simulation and under [Debug]. In production it waits
// whatever becomes of ctx, so that the mistake neither ends the process nor invents a result.
func Peek[T any](ctx context.Context, q func(tx *Tx) T) T {
	if isChecked(ctx) {
		result, _ := Query(ctx, func(tx *Tx) T { // only a wait can fail
			defer refuseRetry(tx)
			return q(tx)
		})
		return result
	}
	result, _ := Query(context.Background(), q) // only the end of its context can fail it
	return result
}

// Commit is [Peek] without a result, for a change that cannot wait or fail. It is not inlined,
// since each importer would then compile its own copy of Peek.
//
//go:noinline
func Commit(ctx context.Context, f func(tx *Tx)) {
	Peek(ctx, func(tx *Tx) struct{} {
		f(tx)
		return struct{}{}
	})
}

// Await waits until a condition holds. It fails only if ctx ends first, with the error of [Atomically].
func Await(ctx context.Context, holds func(tx *Tx) bool) error {
	return Do(ctx, func(tx *Tx) error {
		if holds(tx) {
			return nil
		}
		return ErrRetry
	})
}

// isChecked reports whether a transaction under ctx runs in a simulation or in debug mode.
func isChecked(ctx context.Context) bool { return seam.From(ctx) != nil || debugging.Load() != nil }

// refuseRetry is deferred by a body that must not wait, and turns its retry into a panic.
func refuseRetry(tx *Tx) {
	if tx.end != retried {
		return
	}
	_ = recover()     // the engine's own unwinding, if the body has called Retry
	tx.end = finished // so that the engine lets the panic pass
	panic("stm: the body of Peek or Commit has retried; use Query, Do or Await for a transaction that waits")
}
