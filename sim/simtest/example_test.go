package simtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/sim/walk"
	"github.com/synodkit/synod/stm"
)

// All schedules of two transfers, up to equivalence.
func ExampleExplore() {
	t := new(testing.T) // of the test function
	res := simtest.Explore(t, func(ctx context.Context) error {
		a, b := stm.NewVar(10).Label("a"), stm.NewVar(0).Label("b")
		transfer := func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error { a.Set(tx, a.Get(tx)-1); b.Set(tx, b.Get(tx)+1); return nil })
		}
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("one", transfer)
			s.Go("two", transfer)
			return nil
		})
		if sum := a.Load(ctx) + b.Load(ctx); sum != 10 {
			return fmt.Errorf("the sum is %d", sum)
		}
		return err
	})
	fmt.Println(res.Runs, res.Complete)
	// Output: 2 true
}

// Many schedules of a program of any size; the replay line brings back the one that fails.
func ExampleCheck() {
	t := new(testing.B) // of the test function
	simtest.Check(t, func(ctx context.Context) error {
		ready := stm.NewVar(false).Label("ready")
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("worker", func(ctx context.Context) error {
				return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(ready.Get(tx)); return nil })
			})
			return stm.Do(ctx, func(tx *stm.Tx) error { ready.Set(tx, true); return nil })
		})
	}, simtest.Runs(50))
	fmt.Println(t.Failed())
	// Output: false
}

func ExampleReplay() {
	r := simtest.Replay(new(testing.T), "1 0*1,0.2*1,0.1*2", lostUpdate(2, 0))
	fmt.Println(r.Err)
	// Output: lost update
}

// Options choose the seeds, the strategies that schedule the tasks, and the faults. This program
// must survive a fail point that strikes at half of its occasions.
func ExampleWalks() {
	t := new(testing.B) // of the test function
	retries := 0
	upload := func(ctx context.Context) error {
		for env.Fault(ctx, "upload") != nil {
			retries++
		}
		return nil
	}
	twoUploads := func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("other", upload)
			return upload(ctx)
		})
	}
	simtest.Check(t, twoUploads,
		simtest.Runs(50), simtest.Seed(1000),
		simtest.Walks(walk.Random(), walk.Weighted(), walk.Paced(), walk.POS(), walk.PCT(3)),
		simtest.Fault("upload", errors.New("timeout"), 0.5),
	)
	fmt.Println("failed:", t.Failed(), "retried:", retries > 0)
	// Output: failed: false retried: true
}
