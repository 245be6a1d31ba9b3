package host_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const outageKeep = 10

// outage is the cluster of the package's example, with a short Keep.
type outage struct {
	t     *testing.T
	ctx   context.Context
	scope *registry.Scope
	net   *simnet.Net
	plain bool // replicas that start hide the methods of host.Snapshotter

	addresses []string
	configs   []host.Config
	replicas  [4]*host.Replica
	stops     [4]func()
}

// runOutage keeps member 3 down until the others have pruned its next height, starts it, and goes on with script.
func runOutage(t *testing.T, plain bool, script func(*outage)) {
	o := &outage{t: t, plain: plain, addresses: []string{"a", "b", "c", "d"}}
	var members []consensus.Member
	for _, address := range o.addresses {
		key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte(address), ed25519.SeedSize))
		id := consensus.ID(key.Public().(ed25519.PublicKey))
		members = append(members, consensus.Member{ID: id, Weight: 1})
		o.configs = append(o.configs, host.Config{
			Self: id, Store: store.NewMemory(), Keep: outageKeep, SnapshotEvery: outageKeep / 2,
			Sign: func(content []byte) []byte { return ed25519.Sign(key, content) }, Verify: verifyEd25519,
		})
	}
	for i := range o.configs {
		o.configs[i].Members = members
	}

	over := errors.New("the test is over")
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			o.ctx, o.scope, o.net = ctx, scope, simnet.New(simnet.Config{Latency: 10 * time.Millisecond})
			o.start(0, 1, 2, 3)
			o.reach(3, 2)
			o.stop(3)
			o.reach(0, 3*outageKeep+2) // between two snapshots
			o.start(3)
			script(o)
			return over
		})
	})
	require.ErrorIs(t, report.Err, over)
}

func (o *outage) start(nodes ...int) {
	for _, i := range nodes {
		c := o.configs[i]
		c.App = new(history)
		if o.plain {
			c.App = struct{ consensus.App }{c.App}
		}
		replica, err := smartbft.Protocol().New(c)
		require.NoError(o.t, err)
		endpoint, err := o.net.Join(o.ctx, p2p.PeerID(o.addresses[i]), simnet.NodeConfig{})
		require.NoError(o.t, err)
		task := registry.Fork(o.scope, o.addresses[i], func(ctx context.Context) (struct{}, error) {
			defer endpoint.Leave()
			return struct{}{}, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("replica", replica.Run)
				return host.Serve(ctx, endpoint, o.addresses, replica)
			})
		})
		o.replicas[i] = replica
		o.stops[i] = func() {
			task.Cancel(context.Canceled)
			_, _ = task.Wait(o.ctx) // it ends with the cancellation
		}
	}
}

func (o *outage) stop(nodes ...int) {
	for _, i := range nodes {
		o.stops[i]()
	}
}

func (o *outage) reach(node int, height uint64) {
	deadline := env.Now(o.ctx).Add(10 * time.Minute)
	reached, err := stm.Query(o.ctx, func(tx *stm.Tx) bool {
		reached := o.replicas[node].Height(tx) >= height
		tx.Check(reached || env.Reached(tx, deadline))
		return reached
	})
	require.NoError(o.t, err)
	require.True(o.t, reached, "node %d is not at height %d: %s", node, height, o.status(node).Explain(nil))
}

func (o *outage) status(node int) host.Status {
	s, err := stm.Query(o.ctx, o.replicas[node].Status)
	require.NoError(o.t, err)
	return s
}

func TestExampleSurvivesAnOutageBeyondKeep(t *testing.T) {
	runOutage(t, false, func(o *outage) { o.reach(3, 3*outageKeep) })
}

func TestStrandedPlainAppSaysSoAndReturnsAsASnapshotter(t *testing.T) {
	runOutage(t, true, func(o *outage) {
		o.stop(2) // the chain halts
		require.NoError(t, env.Sleep(o.ctx, 10*time.Second))
		require.Contains(t, o.status(3).Explain(nil), "peers have pruned decision 3, and the App is no host.Snapshotter")
		require.NotContains(t, o.status(0).Explain(nil), "pruned")

		o.stop(0, 1, 3)
		o.plain = false
		o.start(0, 1, 3)
		o.reach(3, 4*outageKeep)
	})
}
