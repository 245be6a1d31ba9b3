package cli

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/store"
)

// storeOpener calls f with the store of a stopped node.
type storeOpener func(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error

func openToWrite(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error {
	if err := checkStoppedThoroughly(ctx, at); err != nil {
		return err
	}
	return folder.WithStore(ctx, cmp.Or(at.Data, at.Home), f)
}

// readingOpener opens a store for reading only, and notes whether it has refused a write.
type readingOpener struct{ refused atomic.Bool }

func (r *readingOpener) open(ctx context.Context, at folder.Place, f func(context.Context, store.Store) error) error {
	if err := checkStopped(ctx, at); err != nil {
		return err
	}
	return folder.ViewStore(ctx, cmp.Or(at.Data, at.Home), func(ctx context.Context, st store.Store) error {
		return f(ctx, refusingStore{st, &r.refused})
	})
}

// refusingStore is the store of a readingOpener.
type refusingStore struct {
	store.Store
	refused *atomic.Bool
}

// Apply returns the refusal of the store within.
func (s refusingStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	s.refused.Store(true)
	return s.Store.Apply(ctx, b, d)
}
