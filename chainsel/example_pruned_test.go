package chainsel_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// A consumer that falls behind Config.Retain gets ErrPruned.
func ExampleFollower_Next_pruned() {
	config := chainsel.Config[string]{
		Genesis: root, K: 2, Ledger: story{}, Store: store.NewMemory(), Retain: 10, SnapshotEvery: 5,
		Encode: func(s string) iter.Seq[[]byte] { return slices.Values([][]byte{[]byte(s)}) },
		Decode: func(r io.Reader, _ chain.Block) (string, error) {
			s, err := io.ReadAll(r)
			return string(s), err
		},
	}
	consume := func(ctx context.Context, s *registry.Scope) error {
		c, err := chainsel.Open(ctx, s, config)
		if err != nil {
			return err
		}
		f, err := c.NewFollower(ctx)
		if err != nil {
			return err
		}
		defer f.Close(ctx)

		tip := root
		for range 100 { // the consumer falls behind
			b := next(tip, "word")
			decide(ctx, c, b)
			tip = b.Header.Tip()
		}

		if _, err = stm.Atomically(ctx, f.Next); errors.Is(err, chainsel.ErrPruned) {
			fmt.Println("start again from a state, and move the follower there with Intersect")
		}
		return nil
	}
	if err := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, consume) }).Err; err != nil {
		fmt.Println(err)
	}
	// Output: start again from a state, and move the follower there with Intersect
}
