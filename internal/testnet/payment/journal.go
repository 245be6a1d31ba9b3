package payment

import (
	"context"

	"github.com/synodkit/synod/store"
)

// Journal remembers payments.
type Journal interface {
	// Get returns a value, or store.ErrNotFound.
	Get(key string) ([]byte, error)
	// Write makes changes in order, and returns once its values are durable. A crash may leave only the first ones.
	Write(ctx context.Context, changes []Change) error
}

// Change sets a key, or deletes it if Value is nil.
type Change struct {
	Key   string
	Value []byte
}

// InStore returns the journal in a store.
func InStore(s store.Store) Journal { return storeJournal{s} }

type storeJournal struct{ store store.Store }

// Get implements Journal.
func (j storeJournal) Get(key string) ([]byte, error) { return j.store.Get([]byte(key)) }

// Write implements Journal.
func (j storeJournal) Write(ctx context.Context, changes []Change) error {
	b := new(store.Batch)
	for _, c := range changes {
		if c.Value == nil {
			b.Delete([]byte(c.Key))
		} else {
			b.Put([]byte(c.Key), c.Value)
		}
	}
	ticket, err := j.store.Apply(ctx, b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}
