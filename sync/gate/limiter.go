package gate

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// Limiter is a bucket of tokens, full at first, to which one is added every so often. It is a token bucket.
// Its rate cannot be changed.
type Limiter struct {
	every time.Duration
	burst int
	paid  *stm.Var[time.Time]    // when the bucket will be full again
	last  *stm.Var[*tokenWaiter] // the end of the line; nil if nobody waits
}

// NewLimiter makes a limiter of one token every so often, of which at most burst are saved.
func NewLimiter(every time.Duration, burst int) *Limiter {
	checkRate(every, burst)
	return &Limiter{every, burst, stm.NewVar(time.Time{}).Label("limiter"), stm.NewVar[*tokenWaiter](nil).Label(limiterLine)}
}

func checkRate(every time.Duration, n int) {
	if every <= 0 || n < 1 || time.Duration(n) > math.MaxInt64/4/every {
		panic("gate: a rate or a capacity out of range")
	}
}

// Props is the limiter's contract.
func (l *Limiter) Props() prop.Props {
	return prop.Props{Order: prop.FIFO, Capacity: l.burst, Full: prop.Waits, Fair: true}
}

// Wait takes n tokens, and waits for them in line. With an error it has taken none. Zero tokens are granted at
// once, whoever waits. Unlike golang.org/x/time/rate, it waits for the deadline of ctx even if the tokens cannot come by then.
//
// Tokens are booked for the instant at which they were due, not for the one at which the caller wakes up. So late
// timers do not lower the rate, and callers whose instants passed meanwhile return together.
func (l *Limiter) Wait(ctx context.Context, n int) error {
	if checkTokens(n); n > l.burst {
		return ErrNever
	}
	if n == 0 {
		return nil
	}
	arrived := env.Now(ctx)
	me, _ := stm.Query(ctx, func(tx *stm.Tx) *tokenWaiter { // cannot fail: it never waits
		if l.last.Get(tx) == nil && l.take(tx, n, arrived) {
			return nil
		}
		return l.join(tx, n, arrived)
	})
	if me == nil {
		return nil
	}
	return l.await(ctx, me)
}

// take takes n tokens if they are due. Otherwise a wait of tx ends when they will be.
func (l *Limiter) take(tx *stm.Tx, n int, arrived time.Time) bool {
	due, paid := l.quote(tx, n, arrived)
	if due.After(arrived) && !env.Reached(tx, due) {
		return false
	}
	l.paid.Set(tx, paid)
	return true
}

// Allow takes n tokens if they are there and nobody waits. It always grants zero tokens.
// If it refuses and the transaction then waits, the wait also ends when the tokens are due.
func (l *Limiter) Allow(tx *stm.Tx, n int) bool {
	if checkTokens(n); n == 0 {
		return true
	}
	return n <= l.burst && l.last.Get(tx) == nil && l.take(tx, n, env.Time(tx))
}

// quote returns when n tokens are due to a caller that arrived at the given time, and the value of
// l.paid once they are taken.
func (l *Limiter) quote(tx *stm.Tx, n int, arrived time.Time) (due, paid time.Time) {
	paid = later(l.paid.Get(tx), arrived).Add(time.Duration(n) * l.every)
	return paid.Add(-time.Duration(l.burst) * l.every), paid
}

// Return gives n tokens back that were taken and not used. Tokens beyond the burst are dropped.
func (l *Limiter) Return(tx *stm.Tx, n int) {
	if checkTokens(n); n == 0 {
		return
	}
	if paid, now := l.paid.Get(tx), env.Time(tx); paid.After(now) {
		l.paid.Set(tx, later(paid.Add(-time.Duration(min(n, l.burst))*l.every), now))
	}
}

// Tokens is how many whole tokens there are. A new token wakes nobody; to wait for one, use Allow.
func (l *Limiter) Tokens(tx *stm.Tx) int {
	missing := max(l.paid.Get(tx).Sub(env.Time(tx)), 0)
	return l.burst - int((missing+l.every-1)/l.every)
}

func checkTokens(n int) {
	if n < 0 {
		panic(fmt.Sprintf("gate: %d tokens, the minimum is 0", n))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
