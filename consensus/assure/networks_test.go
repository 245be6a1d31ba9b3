package assure_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/store"
)

func TestEveryShapeSurvivesTheCampaign(t *testing.T) {
	long.SkipUnlessWide(t)
	batches := jolteon.Protocol() // it can order bodies without a position too
	batches.Traits.Speculates, batches.Traits.Merges = false, true
	for name, p := range map[string]host.Protocol{"log": raft.Protocol(), "batches": batches} {
		_, err := scenario.Seeds(long.Seeds(4, 1000), assure.Suite{Protocol: p}.Networks()["everything"])
		require.NoError(t, err, name)
	}
}

// unsynced is a disk that acknowledges writes from its cache.
type unsynced struct{ store.Store }

func (u unsynced) Apply(ctx context.Context, b *store.Batch, _ store.Durability) (*store.Ticket, error) {
	return u.Store.Apply(ctx, b, store.Queued)
}

// gullible accepts every payload.
type gullible struct {
	consensus.App
	host.Speculator
}

func (gullible) ValidateOn(context.Context, [][]byte, []byte) error { return nil }

func TestInjectedBugsAreFound(t *testing.T) {
	for _, c := range []struct {
		protocol host.Protocol
		network  string
		bug      func(int, *host.Config)
		want     error
	}{
		{raft.Protocol(), "crashes", func(_ int, c *host.Config) { c.Store = unsynced{c.Store} }, assure.ErrDisagreement},
		{jolteon.Protocol(), "twins", func(_ int, c *host.Config) { c.App = gullible{c.App, c.App.(host.Speculator)} }, assure.ErrInvalid},
		{jolteon.Protocol(), "delays", func(_ int, c *host.Config) { c.Sign = nil }, assure.ErrNoProgress},
	} {
		run, seed := assure.Suite{Protocol: c.protocol, Configure: c.bug}.Networks()[c.network], uint64(0)
		for ; !errors.Is(run(seed).Err, c.want); seed++ {
			require.Less(t, seed, uint64(100), "%s does not find %v", c.network, c.want)
		}
		t.Log("seed", seed, c.want)
	}
}

func TestAWrongLatencyFails(t *testing.T) {
	for want, p := range map[string]host.Protocol{"3 message delays instead of 4": jolteon.Protocol(), "2 message delays instead of 4": raft.Protocol()} {
		require.ErrorContains(t, assure.Suite{Protocol: p, Delays: 4}.Latencies()["4 validators: 4 for a decision"](0).Err, want)
	}
}

func TestCluster(t *testing.T) {
	run := func(c assure.Cluster, test func(context.Context, *assure.Network) error) error {
		return sim.Run(1, func(ctx context.Context) error { return c.Run(ctx, test) }).Err
	}
	c := assure.Cluster{Protocol: jolteon.Protocol(), Members: 2}
	require.NoError(t, run(c, func(ctx context.Context, n *assure.Network) error {
		require.NoError(t, errors.Join(n.Reach(ctx, 3), n.SetLink(ctx, 0, 1, false)))
		require.ErrorIs(t, n.Reach(ctx, 10), assure.ErrNoProgress)
		require.ErrorIs(t, n.Stop(ctx, 2), assure.ErrSpec)
		return errors.Join(n.Stop(ctx), n.SetLink(ctx, 0, 1, true), n.Start(ctx), n.Reach(ctx, 10))
	}))
	c.Configure = func(_ int, c *host.Config) { c.App = nil }
	require.ErrorIs(t, run(c, nil), host.ErrConfig)
	require.ErrorIs(t, run(assure.Cluster{}, nil), assure.ErrSpec)
}
