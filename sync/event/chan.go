package event

import (
	"context"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// Chan is where one who sends and one who receives meet. It holds no value.
type Chan[T any] struct {
	senders, receivers *line[T]
	closed             *stm.Var[bool]
}

// NewChan makes a Chan.
func NewChan[T any]() *Chan[T] { return &Chan[T]{newLine[T](), newLine[T](), stm.NewVar(false)} }

// Props is the contract of a Chan.
func (c *Chan[T]) Props() prop.Props {
	return prop.Props{Order: prop.FIFO, Capacity: 0, Full: prop.Waits, Fair: true}
}

// Send is the event that somebody receives v.
func Send[T any](c *Chan[T], v T) Event[struct{}] {
	done := value(struct{}{})
	return one(alternative[struct{}]{
		ready: func(tx *stm.Tx) (finish[struct{}], error) {
			switch o := c.receivers.first.Get(tx); {
			case c.closed.Get(tx):
				return closed[struct{}], nil
			case o != nil:
				o.owner.meet(tx, metWith(o.nth, v))
				return done, nil
			}
			return nil, stm.ErrRetry
		},
		offer: func(tx *stm.Tx, t *token, nth int) { c.senders.join(tx, &offer[T]{owner: t, nth: nth, value: v}) },
		met:   func(v any) finish[struct{}] { return metOrClosed(v, func() finish[struct{}] { return done }) },
	})
}

// Recv is the event that somebody sends.
func Recv[T any](c *Chan[T]) Event[T] {
	return one(alternative[T]{
		ready: func(tx *stm.Tx) (finish[T], error) {
			switch o := c.senders.first.Get(tx); {
			case c.closed.Get(tx):
				return closed[T], nil
			case o != nil:
				o.owner.meet(tx, metEmpty(o.nth))
				return value(o.value), nil
			}
			return nil, stm.ErrRetry
		},
		offer: func(tx *stm.Tx, t *token, nth int) { c.receivers.join(tx, &offer[T]{owner: t, nth: nth}) },
		met: func(v any) finish[T] {
			return metOrClosed(v, func() finish[T] { return value(*v.(*T)) })
		},
	})
}

// Send waits for somebody who receives v. With an error nobody has.
func (c *Chan[T]) Send(ctx context.Context, v T) error {
	_, err := c.exchange(ctx, c.senders, c.receivers, v)
	return err
}

// Recv waits for somebody who sends. With an error nobody has.
func (c *Chan[T]) Recv(ctx context.Context) (T, error) {
	var none T
	return c.exchange(ctx, c.receivers, c.senders, none)
}

// exchange is Sync of a single Send or Recv, without the cost of building an Event. It gives v to
// the first of theirs, or else waits in ours, and returns what the other party gave.
func (c *Chan[T]) exchange(ctx context.Context, ours, theirs *line[T], v T) (T, error) {
	var mine *token
	var emptied *stm.Cond
	got, err := stm.Atomically(ctx, func(tx *stm.Tx) (none T, err error) {
		mine, emptied = nil, nil
		switch o := theirs.first.Get(tx); {
		case c.closed.Get(tx):
			return none, prop.ErrClosed
		case o != nil && ours == c.senders:
			o.owner.meet(tx, metWith(o.nth, v))
			return none, nil
		case o != nil:
			o.owner.meet(tx, metEmpty(o.nth))
			return o.value, nil
		}
		both := new(struct {
			token
			offer[T]
		})
		mine = both.init()
		both.owner, both.value = mine, v
		if ours.join(tx, &both.offer) {
			emptied = ours.emptied
		}
		return none, nil
	})
	if mine == nil {
		return got, err
	}
	m, err := mine.await(ctx, emptied)
	if m == nil {
		return got, err
	}
	switch v := m.value.(type) {
	case shut:
		return got, prop.ErrClosed
	case *T:
		return *v, nil
	}
	return got, nil
}

// Close ends all meetings at c, those that are waited for too: they fail with prop.ErrClosed.
func (c *Chan[T]) Close(tx *stm.Tx) {
	c.closed.Set(tx, true)
	for _, l := range []*line[T]{c.senders, c.receivers} {
		for o := l.first.Get(tx); o != nil; o = l.first.Get(tx) {
			o.owner.meet(tx, &met{o.nth, shut{}})
		}
	}
}

// shut is what somebody who waits gets instead of a value.
type shut struct{}

func closed[T any]() (none T, err error) { return none, prop.ErrClosed }

func metOrClosed[T any](v any, happened func() finish[T]) finish[T] {
	if _, over := v.(shut); over {
		return closed[T]
	}
	return happened()
}
