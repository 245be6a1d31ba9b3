package cell

import (
	"context"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// blockedKey is what the Sends that wait with one key share.
type blockedKey struct {
	senders   int
	mergeable *stm.Var[bool] // the mailbox has a value of the key, so they need no room
	canMerge  *stm.Cond
}

// Self returns m, which makes it a prop.Sender.
func (m *Mailbox[K, T]) Self() prop.Sink[T] { return m }

// Send is Put as a transaction of its own; prop.Send calls it. While the mailbox is full, free room
// wakes one sender, and the arrival of a key wakes only the senders of that key.
func (m *Mailbox[K, T]) Send(ctx context.Context, v T) (prop.Lost[T], error) {
	var none prop.Lost[T]
	canMerge, err := stm.Atomically(ctx, func(tx *stm.Tx) (*stm.Cond, error) {
		return stm.Select(tx,
			func(tx *stm.Tx) (*stm.Cond, error) { _, err := m.Put(tx, v); return nil, err },
			func(tx *stm.Tx) (*stm.Cond, error) { return m.countSender(tx, m.key(v), 1), nil })
	})
	if canMerge == nil {
		return none, err
	}
	defer func() { // cannot fail: it never waits
		stm.Commit(ctx, func(tx *stm.Tx) { m.countSender(tx, m.key(v), -1) })
	}()
	return stm.Atomically(ctx, func(tx *stm.Tx) (prop.Lost[T], error) {
		if !m.canAdd.Holds(tx) && !canMerge.Holds(tx) {
			return none, stm.ErrRetry
		}
		return m.Put(tx, v)
	})
}

// countSender changes the number of Sends that wait with k, and returns their condition.
func (m *Mailbox[K, T]) countSender(tx *stm.Tx, k K, by int) *stm.Cond {
	blocked := m.blocked.Get(tx)
	b, ok := blocked.get(m.seed, k)
	if !ok {
		b.mergeable = stm.NewVar(false).Label("mailbox.key")
		b.canMerge = stm.NewCond(b.mergeable.Get)
	}
	if b.senders += by; b.senders > 0 {
		m.blocked.Set(tx, blocked.with(m.seed, k, b))
	} else {
		m.blocked.Set(tx, blocked.without(m.seed, k))
	}
	return b.canMerge
}

// setMergeable tells the Sends that wait with k whether the mailbox has a value of it.
func (m *Mailbox[K, T]) setMergeable(tx *stm.Tx, k K, mergeable bool) {
	if b, ok := m.blocked.Get(tx).get(m.seed, k); ok {
		b.mergeable.Set(tx, mergeable)
	}
}
