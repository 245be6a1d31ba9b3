package algorand

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func TestModels(t *testing.T) {
	for _, m := range Spec().Models {
		if !long.On() && (m.Long || m.Steps == 0) {
			continue
		}
		m.Steps = m.Steps * long.N(1, 50) / 5
		r := assure.Explore(Spec(), m, "")
		require.NoError(t, r.Err, m.Name)
		require.Positive(t, r.Goals, m.Name)
	}
}

func TestMutants(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	require.NoError(t, assure.Of(Spec()).Rules(t.Context(), t.Output(), host.CheckOptions{}))
}

func TestMessageDelays(t *testing.T) {
	require.NoError(t, assure.Of(Spec()).Latencies()["4 validators: 27 for a decision"](1).Err)
}

// A round begins when the one before is decided.
func TestDelaysBetweenProposals(t *testing.T) {
	first := map[uint64]time.Time{}
	c := assure.Cluster{Protocol: Spec().Protocol, Members: 4, Latency: 10 * time.Millisecond, Configure: func(_ int, c *host.Config) {
		c.Events = func(ctx context.Context, e host.Event) {
			if e.Kind == host.EventBuilt && first[e.Height].IsZero() {
				first[e.Height] = env.Now(ctx)
			}
		}
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 8) })
	}).Err)
	for height := uint64(4); height < 8; height++ {
		require.Equal(t, time.Duration(Spec().Delays)*c.Latency, first[height+1].Sub(first[height]), "height %d", height)
	}
}

func TestNetworks(t *testing.T) {
	runs, names := assure.Of(Spec()).Networks(), []string{"twins and all", "everything"}
	for seed := range long.Seeds(1, 2000) {
		name := names[seed%2]
		require.NoError(t, runs[name](seed).Err, "%s, seed %d", name, seed)
	}
}

// runWithoutOne has three of four members decide two rounds, so that each of their votes is needed.
func runWithoutOne(t *testing.T, configure func(node int, c *host.Config)) {
	c := assure.Cluster{Protocol: Protocol(), Members: 4, Configure: configure}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			return errors.Join(n.Stop(ctx, 0), n.Reach(ctx, 2, 1, 2, 3))
		})
	}).Err)
}

func TestFirstTimeoutOfZero(t *testing.T) {
	runWithoutOne(t, func(_ int, c *host.Config) { c.Pace = consensus.Pacemaker{Step: time.Second / 2} })
}

// refusingApp refuses every payload up to a time.
type refusingApp struct {
	consensus.App
	until time.Time
}

func (a refusingApp) Validate(ctx context.Context, _ uint64, _ []byte) error {
	if env.Now(ctx).Before(a.until) {
		return errors.New("not now")
	}
	return nil
}

func TestRefusedBlockIsValidatedAgain(t *testing.T) {
	runWithoutOne(t, func(node int, c *host.Config) {
		if node >= 2 {
			c.App = refusingApp{c.App, c.Slots.Start.Add(time.Second)}
		}
	})
}

func TestMemoryIsFlat(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	usage, err := assure.Cluster{Protocol: Spec().Protocol, Members: 4}.CheckMemory(assure.MemoryCheck{Heights: 2000, Outage: 1000})
	require.NoError(t, err, usage)
}

// Three of four simulated replicas go on deciding.
func Example() {
	cluster := assure.Cluster{Protocol: Protocol(), Members: 4}
	report := sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			if err := n.Stop(ctx, 1); err != nil {
				return err
			}
			return n.Reach(ctx, 3, 0, 2, 3)
		})
	})
	fmt.Println(report.Err)
	// Output: <nil>
}
