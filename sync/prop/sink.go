package prop

import (
	"context"
	"errors"

	"github.com/synodkit/synod/stm"
)

// ErrClosed is what Put fails with after Close, and Take once nothing is left either.
var ErrClosed = errors.New("prop: closed")

// ErrFull is what Put fails with when there is no room and the policy is to say so.
var ErrFull = errors.New("prop: full")

// Sink takes values.
type Sink[T any] interface {
	// Put hands v over and tells what was lost to make room for it, which may be v itself. It returns stm.ErrRetry if it
	// has to wait, ErrFull if it refuses v, ErrClosed after Close. With an error nothing has changed.
	// As with [Source.Take], use [stm.Select] to avoid the wait.
	Put(tx *stm.Tx, v T) (Lost[T], error)

	// Close ends the stream of values. What was put before can still be taken.
	Close(tx *stm.Tx)

	Props() Props
}

// Sender is a Sink that has a cheaper way to wait than retrying Put. [Send] uses it.
type Sender[T any] interface {
	Sink[T]

	// Send has the effect of one Put in a transaction of its own.
	Send(ctx context.Context, v T) (Lost[T], error)

	// Self returns the receiver, which must be a pointer. It tells a Sender from a type that embeds
	// one and may have its own Put.
	Self() Sink[T]
}

// Source gives values.
type Source[T any] interface {
	// Take gives the next value. It returns stm.ErrRetry if it has to wait, ErrClosed if nothing will come any more.
	// The transaction may wait even if its body handles that ErrRetry, so use [stm.Select] to do something else instead.
	Take(tx *stm.Tx) (T, error)

	Props() Props
}

// Lost is a value that nobody will take, or none. Who puts decides what becomes of it.
type Lost[T any] struct {
	Value T
	Any   bool // whether there is one
}
