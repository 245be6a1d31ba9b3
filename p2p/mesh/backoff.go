package mesh

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// Backoff makes pauses whose limit doubles from Min to Max. Each lasts between half of its limit and
// all of it, at random. Min and Max must be positive.
type Backoff struct {
	Min, Max time.Duration
	Last     time.Duration // the limit of the previous pause; 0 starts from Min
}

// Next returns the next pause.
func (b *Backoff) Next(ctx context.Context) time.Duration {
	b.Last = min(max(2*b.Last, b.Min), b.Max)
	return b.Last/2 + time.Duration(env.Rand(ctx).Int64N(int64(b.Last/2)+1))
}

// Lasted records the duration of an attempt. After one that is longer than Max, pauses start from Min.
func (b *Backoff) Lasted(d time.Duration) {
	if d > b.Max {
		b.Last = 0
	}
}

// Repeat calls attempt again and again, whether it fails or not, with a pause after each call. It
// returns the error of ctx, or an error of attempt that reports a task's panic or Goexit.
func (b Backoff) Repeat(ctx context.Context, attempt func(context.Context) error) error {
	for {
		began := env.Now(ctx)
		if err := attempt(ctx); crashed(err) {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		b.Lasted(env.Since(ctx, began))
		if err := env.Sleep(ctx, b.Next(ctx)); err != nil {
			return err
		}
	}
}

// crashed reports whether err is a fault of this program, which no further attempt repairs.
func crashed(err error) bool {
	var crash *registry.PanicError
	return errors.As(err, &crash) || errors.Is(err, registry.ErrGoexit)
}
