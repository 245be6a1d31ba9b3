package gasper_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// Simulated members with slots of one second finalize their first blocks after four epochs.
func ExampleNew() {
	protocol, err := gasper.New(gasper.Config{SlotsPerEpoch: 8})
	if err != nil {
		panic(err)
	}
	report := sim.Run(1, func(ctx context.Context) error {
		start := env.Now(ctx)
		return assure.Cluster{Protocol: protocol, Members: 2}.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			err := n.Reach(ctx, 1)
			fmt.Println("final after", env.Since(ctx, start).Round(time.Second))
			return err
		})
	})
	fmt.Println(report.Err)
	// Output:
	// final after 32s
	// <nil>
}
