package gate

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/stm"
)

// tokenWaiter is a caller in the line of a Limiter. Unlike in a prop.Line, the first waiter serves
// all whose tokens are due. If each had to wake the next, the time of a wake-up would cap the rate.
type tokenWaiter struct {
	tokens  int
	arrived time.Time
	ahead   *stm.Var[*tokenWaiter] // nil for the first in line; the waiter itself once it is served
	behind  *stm.Var[*tokenWaiter]
}

const (
	limiterLine = "limiter.line"
	servedMax   = 1024 // waiters per transaction
)

func (l *Limiter) join(tx *stm.Tx, tokens int, arrived time.Time) *tokenWaiter {
	ahead := l.last.Get(tx)
	me := &tokenWaiter{tokens, arrived, stm.NewVar(ahead).Label(limiterLine), stm.NewVar[*tokenWaiter](nil)}
	if ahead != nil {
		ahead.behind.Set(tx, me)
	}
	l.last.Set(tx, me)
	return me
}

// await waits until me is served. If it returns an error or unwinds, me has left the line.
func (l *Limiter) await(ctx context.Context, me *tokenWaiter) (err error) {
	served := false
	defer func() {
		if !served {
			surely(ctx, func(tx *stm.Tx) {
				if served = me.ahead.Get(tx) == me; !served {
					l.link(tx, me.ahead.Get(tx), me.behind.Get(tx))
				}
			})
		}
		if served {
			err = nil
		}
	}()
	err = stm.Do(ctx, func(tx *stm.Tx) error {
		switch ahead := me.ahead.Get(tx); {
		case ahead == me || ahead == nil && l.serve(tx, me):
			return nil
		case ahead == nil && me.tokens > l.rate.Get(tx).burst: // or it would hold up the line for ever
			return ErrNever
		}
		return stm.ErrRetry
	})
	served = err == nil
	return err
}

// serve gives the waiters from first on their tokens while those are due. It reports whether any were.
func (l *Limiter) serve(tx *stm.Tx, first *tokenWaiter) bool {
	next := first
	for n := 0; n < servedMax && next != nil && l.take(tx, next.tokens, next.arrived); n++ {
		next.ahead.Set(tx, next)
		next = next.behind.Get(tx)
	}
	if next == first {
		return false
	}
	l.link(tx, nil, next)
	return true
}

// paidAfterLine returns the value that l.paid will have once all waiters are served.
func (l *Limiter) paidAfterLine(tx *stm.Tx) time.Time {
	var line []*tokenWaiter
	for w := l.last.Get(tx); w != nil; w = w.ahead.Get(tx) {
		line = append(line, w)
	}
	r, paid := l.rate.Get(tx), l.paid.Get(tx)
	for _, w := range slices.Backward(line) {
		if w.tokens <= r.burst {
			_, paid = r.quote(paid, w.tokens, w.arrived)
		}
	}
	return paid
}

// link removes the waiters between two others. nil stands for either end of the line.
func (l *Limiter) link(tx *stm.Tx, ahead, behind *tokenWaiter) {
	if ahead != nil {
		ahead.behind.Set(tx, behind)
	}
	if behind != nil {
		behind.ahead.Set(tx, ahead)
	} else {
		l.last.Set(tx, ahead)
	}
}
