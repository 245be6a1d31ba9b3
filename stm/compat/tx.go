package compat

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/stm"
)

// Tx is a running transaction. It is valid only inside the operation that received it.
type Tx stm.Tx

// WrapTx returns tx for use with this package.
func WrapTx(tx *stm.Tx) *Tx { return (*Tx)(tx) } //stmvet:ok the same transaction under another type

// Native returns tx for use with Synod's Vars, queues and other primitives.
func (tx *Tx) Native() *stm.Tx { return (*stm.Tx)(tx) }

// Retry undoes the operation and runs it again when a Var that it read changes. It never returns.
func (tx *Tx) Retry() struct{} { return stm.Retry[struct{}](tx.Native()) }

// Assert calls Retry unless p is true.
func (tx *Tx) Assert(p bool) { tx.Native().Check(p) }

// String returns the type and address of tx.
func (tx *Tx) String() string { return fmt.Sprintf("%T %p", tx, tx) }

// Operation is the body of a transaction, or a part of one.
type Operation[R any] func(*Tx) R

func (op Operation[R]) run(tx *stm.Tx) R { return op(WrapTx(tx)) }

// VoidOperation turns a function without a result into an Operation.
func VoidOperation(f func(*Tx)) Operation[struct{}] {
	return func(tx *Tx) (none struct{}) {
		f(tx)
		return none
	}
}

// Atomically runs op as one transaction and returns its result. It panics if op retries without
// having read a Var.
func Atomically[R any](op Operation[R]) R {
	r, _ := stm.Query(context.Background(), op.run) // fails only when the context ends
	return r
}

// AtomicallyContext is like Atomically, but returns an error if ctx ends while op waits.
func AtomicallyContext[R any](ctx context.Context, op Operation[R]) (R, error) {
	return stm.Query(ctx, op.run)
}

var errRollBack = errors.New("compat: roll back")

// WouldBlock reports whether op would retry now. Its writes are discarded.
func WouldBlock[R any](op Operation[R]) bool {
	return stm.Do(context.Background(), func(tx *stm.Tx) error {
		return stm.OrElse(tx,
			func(tx *stm.Tx) error { op(WrapTx(tx)); return errRollBack },
			func(*stm.Tx) error { return nil })
	}) == nil
}

// Compose returns an operation that runs all of ops in order and discards their results.
func Compose[R any](ops ...Operation[R]) Operation[struct{}] {
	return func(tx *Tx) (none struct{}) {
		for i := range ops {
			ops[i](tx)
		}
		return none
	}
}

// Select returns an operation with the result of the first of ops that does not retry. Writes of
// those before it are undone. If all retry, so does the selection.
func Select[R any](ops ...Operation[R]) Operation[R] {
	return func(tx *Tx) R {
		for _, op := range ops {
			retried := false
			r := stm.OrElse(tx.Native(), op.run, func(*stm.Tx) (none R) { retried = true; return none })
			if !retried {
				return r
			}
		}
		return stm.Retry[R](tx.Native())
	}
}
