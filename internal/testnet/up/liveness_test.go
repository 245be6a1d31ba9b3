package up

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/fault"
)

// Each network makes some blocks, and is then broken in a way that leaves all its nodes running.
func TestVerdictsOnBrokenNetworks(t *testing.T) {
	stallStores := func(ctx context.Context, n *network) error {
		return errors.Join(n.cluster.Fail(ctx, 2, fault.StoreStall), n.cluster.Fail(ctx, 3, fault.StoreStall))
	}
	for name, tc := range map[string]struct {
		consensus string
		options   Options
		breaks    func(context.Context, *network) error
		want      string
	}{
		"dies shortly before the end": {"tendermint", Options{For: 8 * time.Second}, stallStores, "was not reached"},
		"dies after the goal": {"tendermint", Options{Until: 1}, func(ctx context.Context, n *network) error {
			return errors.Join(stallStores(ctx, n), env.Sleep(ctx, 15*time.Second))
		}, "node0 is not ready (no_quorum: no quorum at height"},
		"grows without finality": {"grandpa", Options{For: 8 * time.Second}, stallStores, "finality did not advance"},
		"forks after the goal": {"leaderschedule", Options{Until: 1}, func(ctx context.Context, n *network) error {
			return errors.Join(n.cluster.Partition(ctx, [][]int{{0, 1}}), env.Sleep(ctx, 40*time.Second), n.cluster.Heal(ctx), env.Sleep(ctx, 20*time.Second))
		}, "node0 is not ready (forked: "},
	} {
		t.Run(name, func(t *testing.T) {
			o := given(tc.options)
			o.Consensus, o.Nodes, o.Slot, o.Transport, o.Simulate, o.Runs = tc.consensus, 4, time.Second, "tcp", true, 1
			o.Depth, o.limits.stall = 16, 15*time.Second
			require.NoError(t, Run(t.Context(), cointest.App(), o, io.Discard, io.Discard))
			o.plant.running = func(ctx context.Context, n *network) error {
				return errors.Join(env.Sleep(ctx, 4*time.Second), tc.breaks(ctx, n))
			}
			require.ErrorContains(t, Run(t.Context(), cointest.App(), o, io.Discard, io.Discard), tc.want)
		})
	}
}
