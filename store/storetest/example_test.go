package storetest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/storetest"
)

// A store of your own must pass every check. Its maker reopens the same place each time.
func ExampleChecks() {
	t := new(testing.B) // of the test function
	maker := func(testing.TB) func() store.Store {
		place := store.NewMemory()
		return func() store.Store {
			place = place.Reopen()
			return place
		}
	}
	for _, check := range storetest.Checks() {
		check.Run(context.Background(), t, maker)
	}
	fmt.Println("failed:", t.Failed())
	// Output: failed: false
}

// A store that can simulate a power loss must keep what it has called durable. A copy
// of a Memory keeps everything.
func ExampleCheckDurability() {
	t := new(testing.B) // of the test function
	storetest.CheckDurability(context.Background(), t, func(testing.TB) (store.Store, func() store.Store) {
		s := store.NewMemory()
		return s, func() store.Store { return s.Reopen() }
	})
	fmt.Println("failed:", t.Failed())
	// Output: failed: false
}

// A Slow store shows whether a program waits for its ticket before it relies on a write.
func ExampleSlow() {
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			slow, err := storetest.NewSlow(ctx, s, store.NewMemory())
			if err != nil {
				return err
			}
			b := new(store.Batch)
			b.Put([]byte("vote"), []byte("yes"))
			ticket, err := slow.Apply(ctx, b, store.Durable)
			if err != nil {
				return err
			}
			_, err = slow.Durable.Get([]byte("vote"))
			fmt.Println("a restart now finds:", err)
			if err := ticket.Wait(ctx); err != nil {
				return err
			}
			vote, err := slow.Durable.Get([]byte("vote"))
			fmt.Printf("a restart after the ticket finds: %s\n", vote)
			return err
		})
	})
	fmt.Println(report.Err)
	// Output:
	// a restart now finds: store: not found
	// a restart after the ticket finds: yes
	// <nil>
}
