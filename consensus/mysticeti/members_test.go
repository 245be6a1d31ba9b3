package mysticeti

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// electing is an application that names the members after height 3, unless it has none.
type electing struct {
	*meter
	members []int
}

func (e electing) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	outcome, err := e.meter.Apply(ctx, d)
	if d.Height == 3 {
		for _, node := range e.members {
			outcome.Members = append(outcome.Members, consensus.Member{ID: assure.ID(node), Weight: 2})
		}
	}
	return outcome, err
}

func TestMemberThatComputesOtherMembersStops(t *testing.T) {
	for name, elected := range map[string]struct{ right, wrong []int }{
		"misses a change":  {right: []int{1, 2, 3}},
		"invents a change": {wrong: []int{0, 1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 4, Configure: func(node int, c *host.Config) {
				app := electing{meter: &meter{App: c.App}, members: elected.right}
				if node == 0 {
					app.members = elected.wrong
				}
				c.App = app
				c.Blame = func(context.Context, string, error) {} // each side refuses what the other signs
			}}
			err := sim.Run(1, func(ctx context.Context) error {
				return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
					if err := n.Reach(ctx, 6, 1); err != nil {
						return err
					}
					return env.Sleep(ctx, 10*time.Second)
				})
			}).Err
			require.ErrorIs(t, err, host.ErrDiverged)
			require.ErrorContains(t, err, "node 0")
			require.ErrorContains(t, err, "its members after height 3")
		})
	}
}
