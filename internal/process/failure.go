package process

import (
	"context"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// StoreFailure returns why st has failed. It returns nil if st works, or does not tell.
func StoreFailure(tx *stm.Tx, st store.Store) error {
	if failed := DiskOf(st).Failed; failed != nil {
		return failed(tx)
	}
	return nil
}

// WatchStore starts a task that ends s as soon as st fails. A read or a background job can fail a store,
// and a replica that has nothing to write would go on leading and looking healthy.
func WatchStore(s *registry.Scope, st store.Store) {
	failed := DiskOf(st).Failed
	if failed == nil {
		return
	}
	s.Go("store failure", func(ctx context.Context) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			failure := failed(tx)
			tx.Check(failure != nil)
			return failure
		})
	})
}
