package pebble_test

import (
	"context"
	"log"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

// A task ends the program when its store fails, even if nothing writes to it.
func ExampleDB_Failed() {
	log.Print(registry.Run(context.Background(), func(_ context.Context, s *registry.Scope) error {
		db, err := pebble.Open(s, "data", pebble.Config{})
		if err != nil {
			return err
		}
		s.Go("store", func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				tx.Check(db.Failed(tx) != nil) // db is a *pebble.DB
				return db.Failed(tx)
			})
		})
		return nil
	}))
}
