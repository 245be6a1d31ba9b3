package simplex_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/simplex"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// Three replicas decide while the fourth is down. Then all restart, and the fourth catches up.
func TestRules(t *testing.T) {
	cluster := assure.Cluster{Protocol: simplex.Protocol(), Members: 4}
	report := sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			require.NoError(t, n.Stop(ctx, 3))
			require.NoError(t, n.Reach(ctx, 10, 0, 1, 2))
			require.NoError(t, n.Stop(ctx))
			require.NoError(t, n.Start(ctx))
			return n.Reach(ctx, 20)
		})
	})
	require.NoError(t, report.Err)
}

// A member that has nullified a view does not finalize it, even after a restart.
func TestScript(t *testing.T) {
	epoch, err := assure.Epoch(simplex.Protocol(), 4, 0)
	require.NoError(t, err)
	block := chainrules.Block{}.Child(1, chain.Hash{1})
	err = tabletest.Run(simplex.Protocol().Table(epoch), epoch.Self, func(m *tabletest.Member[*simplex.State]) {
		m.Receive(rule.Host, host.Applied{Restored: true}, host.Work{View: host.View{Round: 1}})
		m.Wait(time.Second)
		m.Expect(rule.All, tabletest.Fact("nullify", 0, block.View, struct{}{}))
		m.Restart()
		for peer := rule.Peer(1); peer <= 3; peer++ {
			m.Receive(peer, tabletest.Fact("notarize", peer, block.View, block))
		}
		m.Expect(rule.Host, host.Entered{View: host.View{Round: 2}, Leader: 2, Idle: true})
		m.Expect(rule.All) // no vote to finalize
	})
	require.NoError(t, err)
}

func TestModel(t *testing.T) {
	spec := simplex.Spec()
	result := assure.Explore(spec, spec.Models[0], "")
	require.NoError(t, result.Err)
	require.Positive(t, result.Goals)
}

func Example_counterexample() {
	spec := simplex.Spec()
	result := assure.Explore(spec, spec.Models[0], "finalize/has not nullified")
	steps, _, _ := strings.Cut(result.Err.Error(), "\n  then") // the members' states follow
	fmt.Println(steps)
	// Output:
	// view 1 is both finalized and nullified
	//     p0 nullify
	//     p1 nullify
	//     p1 build <>, then propose
	//     p0 validate <1b>, then notarize
	//     p0 nullification 1
	//     p1 validate <1b>, then notarize
	//     p0 finalize <1b>
	//     p1 notarization <1b>, then work
	//     p1 finalize <1b>
}

func TestCheck(t *testing.T) {
	require.NoError(t, assure.Of(simplex.Spec()).Check(t.Context(), t.Output(), host.CheckOptions{Seeds: 2}))
}
