package process

import (
	"context"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// fallible is a store that tells when it has failed for good, as pebble's does.
type fallible interface{ Failed(*stm.Tx) error }

// StoreFailure returns why st has failed. It returns nil if st works, or does not tell.
func StoreFailure(tx *stm.Tx, st store.Store) error {
	if f, ok := st.(fallible); ok {
		return f.Failed(tx)
	}
	return nil
}

// WatchStore starts a task that ends s as soon as st fails. A read or a background job can fail a store,
// and a replica that has nothing to write would go on leading and looking healthy.
func WatchStore(s *registry.Scope, st store.Store) {
	f, ok := st.(fallible)
	if !ok {
		return
	}
	s.Go("store failure", func(ctx context.Context) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			failure := f.Failed(tx)
			tx.Check(failure != nil)
			return failure
		})
	})
}
