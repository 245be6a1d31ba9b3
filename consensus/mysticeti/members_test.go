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
	"github.com/synodkit/synod/stm"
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

// disagreeing returns a cluster whose node 0 elects the wrong members.
func disagreeing(right, wrong []int) assure.Cluster {
	return assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 4, Configure: func(node int, c *host.Config) {
		app := electing{meter: &meter{App: c.App}, members: right}
		if node == 0 {
			app.members = wrong
		}
		c.App = app
		c.Blame = func(context.Context, string, error) {} // each side refuses what the other signs
	}}
}

func TestMemberThatComputesOtherMembersStops(t *testing.T) {
	for name, elected := range map[string]struct{ right, wrong []int }{
		"misses a change":  {right: []int{1, 2, 3}},
		"invents a change": {wrong: []int{0, 1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := disagreeing(elected.right, elected.wrong)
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

// One peer's word must not stop a replica, so behind a sentry it can only name the likely cause.
func TestMemberWithOnePeerExplainsOtherMembers(t *testing.T) {
	var explanation string
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return disagreeing([]int{1, 2, 3}, []int{0, 1, 2}).Run(ctx, func(ctx context.Context, n *assure.Network) error {
			for _, link := range [][2]int{{0, 2}, {2, 0}, {0, 3}, {3, 0}} {
				if err := n.SetLink(ctx, link[0], link[1], false); err != nil {
					return err
				}
			}
			if err := n.Reach(ctx, 6, 1); err != nil {
				return err
			}
			if err := env.Sleep(ctx, 2*time.Second); err != nil {
				return err
			}
			var err error
			explanation, err = stm.Query(ctx, func(tx *stm.Tx) string { return n.Replica(tx, 0).Status(tx).Explain(nil) })
			return err
		})
	}).Err)
	require.Contains(t, explanation, "other members after height 3")
}
