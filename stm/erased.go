package stm

import (
	"context"

	"github.com/synodkit/synod/internal/seam"
)

// erased is a transaction's function without its result type, so that simulation and debug mode are
// compiled once and not for every type.
type erased struct {
	run    func(tx *Tx) error
	result func() any // of the last run
}

// runUnusual is Atomically in a simulation, where tx is nil, or in debug mode, where w is nil.
//
//go:noinline
func runUnusual[T any](ctx context.Context, w seam.World, tx *Tx, f func(*Tx) (T, error)) (T, error) {
	var r, none T
	b := erased{
		run:    func(tx *Tx) (err error) { r = none; r, err = f(tx); return err },
		result: func() any { return r },
	}
	done, err := b.transact(ctx, w, tx)
	if !done {
		return none, err
	}
	return r, err
}

// doUnusual is runUnusual without a value.
func doUnusual(ctx context.Context, w seam.World, tx *Tx, f func(*Tx) error) error {
	_, err := erased{f, func() any { return struct{}{} }}.transact(ctx, w, tx)
	return err
}

// transact runs b until it commits or fails, or else until ctx ends a wait, which makes done false.
func (b erased) transact(ctx context.Context, w seam.World, tx *Tx) (done bool, err error) {
	if w != nil {
		return simulated(ctx, w, b)
	}
	tx.begin()
	for {
		err = b.attempt(tx)
		if err == nil && tx.end == finished && tx.commit() {
			tx.finish()
			return true, nil
		}
		if tx.ends(err) {
			return true, err
		}
		if tx, err = tx.again(ctx); err != nil {
			return false, err
		}
	}
}

// attempt is one run, which is checked if tx belongs to debug mode.
func (b erased) attempt(tx *Tx) error {
	if tx.extra == nil {
		return attemptDo(tx, b.run)
	}
	return attemptDo(tx, func(tx *Tx) error { return tx.runChecked(b) })
}
