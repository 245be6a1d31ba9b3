package event

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// token is what all offers of one Sync have in common: that only one of them can be taken.
type token struct {
	outcome stm.Var[*met]
	offers  []interface{ leave(tx *stm.Tx) }  // published together with the token, and not changed after
	one     [1]interface{ leave(tx *stm.Tx) } // room for the first of offers
}

// met is which of the offers was taken, and what it was taken with.
type met struct {
	nth   int
	value any // nil, a pointer to the value, or shut
}

// metFirst is the outcome of most sends.
var metFirst = new(met)

// withdrawn is the outcome when another alternative has happened.
var withdrawn = new(met)

// metWith returns the outcome of an offer that was taken with v.
func metWith[T any](nth int, v T) *met {
	both := &struct {
		met
		v T
	}{met{nth: nth}, v}
	both.value = &both.v
	return &both.met
}

// metEmpty returns the outcome of an offer that was taken without a value.
func metEmpty(nth int) *met {
	if nth == 0 {
		return metFirst
	}
	return &met{nth: nth}
}

func newToken() *token { return new(token).init() }

func (t *token) init() *token {
	t.outcome.Init(nil).Label("event.offer")
	t.offers = t.one[:0]
	return t
}

// meet takes one of the offers, and so all of them.
func (t *token) meet(tx *stm.Tx, m *met) {
	t.outcome.Set(tx, m)
	t.withdraw(tx)
}

// await waits until an offer is taken. If ctx ends first, it withdraws them all and returns the error.
// A party that waits alone in a line passes that line's emptied Cond; others pass nil.
func (t *token) await(ctx context.Context, emptied *stm.Cond) (*met, error) {
	m, err := stm.Atomically(ctx, func(tx *stm.Tx) (*met, error) {
		if m := t.outcome.Get(tx); m != nil {
			return m, nil
		}
		if emptied != nil {
			emptied.Holds(tx)
		}
		return nil, stm.ErrRetry
	})
	if err != nil {
		surely(ctx, func(tx *stm.Tx) {
			if m = t.outcome.Get(tx); m == nil {
				t.withdraw(tx)
			}
		})
	}
	if m == nil {
		return nil, err
	}
	return m, nil
}

func (t *token) withdraw(tx *stm.Tx) {
	for _, o := range t.offers {
		o.leave(tx)
	}
}

// line is those who wait at one side of a Chan, in the order in which they came.
type line[T any] struct {
	first *stm.Var[*offer[T]]
	last  *stm.Var[*offer[T]] // may be nil while there is one offer, which saves a lone party two writes

	// emptied lets a lone party yield instead of parking, for as long as the engine finds that cheaper.
	emptied *stm.Cond
}

// offer is one of them.
type offer[T any] struct {
	owner         *token
	nth           int // among the alternatives of its owner
	value         T   // of one who sends
	in            *line[T]
	ahead, behind stm.Var[*offer[T]]
}

func newLine[T any]() *line[T] {
	l := &line[T]{first: stm.NewVar[*offer[T]](nil), last: stm.NewVar[*offer[T]](nil)}
	l.emptied = stm.NewCond(func(tx *stm.Tx) bool { return l.first.Get(tx) == nil })
	return l
}

// join adds o at the end, and reports whether the line was empty.
func (l *line[T]) join(tx *stm.Tx, o *offer[T]) (alone bool) {
	last := l.last.Get(tx)
	if last == nil {
		last = l.first.Get(tx)
	}
	o.in = l
	o.ahead.Init(last)
	o.behind.Init(nil)
	if last != nil {
		last.behind.Set(tx, o)
		l.last.Set(tx, o)
	} else {
		l.first.Set(tx, o)
	}
	o.owner.offers = append(o.owner.offers, o)
	return last == nil
}

func (o *offer[T]) leave(tx *stm.Tx) {
	ahead, behind := o.ahead.Get(tx), o.behind.Get(tx)
	if ahead != nil {
		ahead.behind.Set(tx, behind)
	} else {
		o.in.first.Set(tx, behind)
	}
	if behind != nil {
		behind.ahead.Set(tx, ahead)
	} else if o.in.last.Get(tx) != nil {
		o.in.last.Set(tx, ahead)
	}
}
