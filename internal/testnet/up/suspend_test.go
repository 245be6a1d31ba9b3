package up

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestSuspendedNetworkReachesItsGoal(t *testing.T) {
	var out bytes.Buffer
	o := given(Options{Nodes: 1, Slot: time.Second, Transport: "tcp", Until: 5, Simulate: true, Runs: 1})
	r := &run{app: cointest.App(), options: o, out: terminal{Writer: &out}}
	_, err := cluster.Simulate(1, func(ctx context.Context) error {
		if err := r.open(ctx, ""); err != nil {
			return err
		}
		running, laptop := stm.NewVar[*network](nil), simnode.New(ctx, "laptop", simnode.Clock{})
		r.driver = cluster.NewSimulation(ctx, len(r.home.Nodes)).Driver(r.app, r.home, app.Config{})
		r.options.plant.running = func(ctx context.Context, n *network) error {
			return stm.Do(ctx, func(tx *stm.Tx) error { running.Set(tx, n); return nil })
		}
		return errors.Join(
			laptop.Start(ctx, func(ctx context.Context) error { return r.run(ctx, t.Context()) }), env.Sleep(ctx, 2500*time.Millisecond),
			laptop.Pause(ctx), running.Load(ctx).cluster.Pause(ctx, 0), env.Sleep(ctx, time.Hour),
			running.Load(ctx).cluster.Resume(ctx, 0), laptop.Resume(ctx), laptop.Wait(ctx))
	})
	require.NoError(t, err)
	require.NoError(t, r.judge(&out))
	require.NotContains(t, out.String(), "no block at height")
}
