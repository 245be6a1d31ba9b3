package stm_test

import (
	"context"
	"fmt"
	"sync"

	"github.com/synodkit/synod/stm"
)

// A thousand goroutines wait for a seat. Each new seat wakes one of them, not all.
func ExampleCond() {
	ctx := context.Background()
	free, taken := stm.NewVar(0), stm.NewVar(0)
	available := stm.NewCond(func(tx *stm.Tx) bool { return free.Get(tx) > 0 })

	var wg sync.WaitGroup
	for range 1000 {
		wg.Go(func() {
			_ = stm.Do(ctx, func(tx *stm.Tx) error {
				tx.Check(available.Holds(tx))
				free.Set(tx, free.Get(tx)-1)
				taken.Set(tx, taken.Get(tx)+1)
				return nil
			})
		})
	}
	for range 1000 {
		_ = stm.Do(ctx, func(tx *stm.Tx) error { free.Set(tx, free.Get(tx)+1); return nil })
	}
	wg.Wait()
	fmt.Println(free.Load(ctx), taken.Load(ctx))
	// Output: 0 1000
}
