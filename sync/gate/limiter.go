package gate

import (
	"context"
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// Limiter is a bucket of tokens, full at first, to which one is added every so often. It is a token bucket.
type Limiter struct {
	firstBurst int
	rate       *stm.Var[rate]
	paid       *stm.Var[time.Time]    // when the bucket will be full again
	last       *stm.Var[*tokenWaiter] // the end of the line; nil if nobody waits
}

// rate is one token every so often, of which at most burst are saved.
type rate struct {
	every time.Duration
	burst int
}

// timeFor returns how long it takes until n tokens have been added.
func (r rate) timeFor(n int) time.Duration { return time.Duration(n) * r.every }

// quote returns when n tokens are due to a caller that arrived at the given time, and when the bucket
// will be full again once they are taken. Until now that was at paid.
func (r rate) quote(paid time.Time, n int, arrived time.Time) (due, paidAfter time.Time) {
	paidAfter = later(paid, arrived).Add(r.timeFor(n))
	return paidAfter.Add(-r.timeFor(r.burst)), paidAfter
}

// NewLimiter makes a limiter of one token every so often, of which at most burst are saved.
func NewLimiter(every time.Duration, burst int) *Limiter {
	checkRate(every, burst)
	return &Limiter{
		firstBurst: burst,
		rate:       stm.NewVar(rate{every, burst}).Label("limiter.rate"),
		paid:       stm.NewVar(time.Time{}).Label("limiter"),
		last:       stm.NewVar[*tokenWaiter](nil).Label(limiterLine),
	}
}

// SetRate changes the rate and the burst from now on, also for those who wait. The saved tokens stay, up to the
// new burst, and so does the part of the next one. A waiter that wants more than the new burst gets [ErrNever]
// when its turn comes.
func (l *Limiter) SetRate(tx *stm.Tx, every time.Duration, burst int) {
	checkRate(every, burst)
	old, next, now := l.rate.Get(tx), rate{every, burst}, env.Time(tx)
	if next == old {
		return
	}
	saved := max(old.timeFor(old.burst)-max(l.paid.Get(tx).Sub(now), 0), 0)
	var missing time.Duration
	if whole := int(saved / old.every); whole < burst {
		high, low := bits.Mul64(uint64(saved%old.every), uint64(every)) // two intervals of 5 s overflow 64 bits
		part, _ := bits.Div64(high, low, uint64(old.every))
		missing = next.timeFor(burst-whole) - time.Duration(part)
	}
	l.rate.Set(tx, next)
	l.paid.Set(tx, now.Add(missing))
}

func checkRate(every time.Duration, n int) {
	if every <= 0 || n < 1 || time.Duration(n) > math.MaxInt64/4/every {
		panic("gate: a rate or a capacity out of range")
	}
}

// Props is the limiter's contract, with the burst that NewLimiter was given.
func (l *Limiter) Props() prop.Props {
	return prop.Props{Order: prop.FIFO, Capacity: l.firstBurst, Full: prop.Waits, Fair: true}
}

// Wait takes n tokens, and waits for them in line. With an error it has taken none. Zero tokens are granted at
// once, whoever waits. Unlike golang.org/x/time/rate, it waits for the deadline of ctx even if the tokens cannot come by then.
//
// Tokens are booked for the instant at which they were due, not for the one at which the caller wakes up. So late
// timers do not lower the rate, and callers whose instants passed meanwhile return together.
func (l *Limiter) Wait(ctx context.Context, n int) error {
	if checkTokens(n); n == 0 {
		return nil
	}
	arrived := env.Now(ctx)
	me, err := stm.Atomically(ctx, func(tx *stm.Tx) (*tokenWaiter, error) { // it never waits
		switch {
		case l.last.Get(tx) == nil && l.take(tx, n, arrived):
			return nil, nil
		case n > l.rate.Get(tx).burst:
			return nil, ErrNever
		}
		return l.join(tx, n, arrived), nil
	})
	if me == nil {
		return err
	}
	return l.await(ctx, me)
}

// take takes n tokens if they are due. Otherwise a wait of tx ends when they will be.
func (l *Limiter) take(tx *stm.Tx, n int, arrived time.Time) bool {
	r := l.rate.Get(tx)
	if n > r.burst {
		return false
	}
	due, paid := r.quote(l.paid.Get(tx), n, arrived)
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
	return l.last.Get(tx) == nil && l.take(tx, n, env.Time(tx))
}

// Due returns when a caller that comes now would get n tokens, as a Retry-After header needs. That is now if Allow
// would grant them. It takes no token, and reserves none. It counts those who wait, and reads their whole
// line for that. It fails with [ErrNever] if n exceeds the burst.
func (l *Limiter) Due(tx *stm.Tx, n int) (time.Time, error) {
	checkTokens(n)
	r, now := l.rate.Get(tx), env.Time(tx)
	if n > r.burst {
		return time.Time{}, ErrNever
	}
	if n == 0 {
		return now, nil
	}
	due, _ := r.quote(l.paidAfterLine(tx), n, now)
	return later(due, now), nil
}

// Return gives n tokens back that were taken and not used. Tokens beyond the burst are dropped.
func (l *Limiter) Return(tx *stm.Tx, n int) {
	if checkTokens(n); n == 0 {
		return
	}
	if paid, now := l.paid.Get(tx), env.Time(tx); paid.After(now) {
		r := l.rate.Get(tx)
		l.paid.Set(tx, later(paid.Add(-r.timeFor(min(n, r.burst))), now))
	}
}

// Tokens is how many whole tokens there are. A new token wakes nobody; to wait for one, use Allow.
func (l *Limiter) Tokens(tx *stm.Tx) int {
	r, missing := l.rate.Get(tx), max(l.paid.Get(tx).Sub(env.Time(tx)), 0)
	return r.burst - int((missing+r.every-1)/r.every)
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
