package modsmart_test

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/sim"
)

// Three of four simulated replicas go on deciding without the first leader.
func Example() {
	cluster := assure.Cluster{Protocol: modsmart.Protocol(), Members: 4}
	report := sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			if err := n.Stop(ctx, 0); err != nil {
				return err
			}
			return n.Reach(ctx, 10, 1, 2, 3)
		})
	})
	fmt.Println(report.Err)
	// Output: <nil>
}

// CrashSpec gives the checkers the variant that tolerates only crashes. Its simulation fails
// unless a decision takes two message delays, which is one fewer than with Byzantine faults.
func ExampleCrashSpec() {
	const name = "5 validators: 2 for a decision"
	simulate := assure.Of(modsmart.CrashSpec()).Latencies()[name]
	fmt.Println(simulate(1).Err)
	// Output: <nil>
}
