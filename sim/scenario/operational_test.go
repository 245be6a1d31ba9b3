package scenario_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// storeAndSend is a node that sleeps a second, writes to disk and sends a message, in rounds.
func storeAndSend(t *testing.T, disk *simdisk.Disk, net *simnet.Net, rounds *stm.Var[int]) func(context.Context) error {
	return func(ctx context.Context) error {
		db, errOpen := disk.Open(ctx)
		a, errA := net.Join(ctx, "a", simnet.NodeConfig{})
		b, errB := net.Join(ctx, "b", simnet.NodeConfig{})
		_, errConnect := a.Connect(ctx, "b")
		out, errStream := a.Open(ctx, "b", "test")
		in, errAccept := b.Accept(ctx)
		err := errors.Join(errOpen, errA, errB, errConnect, errStream, errAccept)
		for message := make([]byte, 100); err == nil; {
			var batch store.Batch
			batch.Put([]byte("key"), message)
			ticket, errApply := db.Apply(ctx, &batch, store.Durable)
			require.NoError(t, errApply)
			_, errWrite := out.Write(message)
			_, errRead := io.ReadFull(in.Stream, message)
			err = errors.Join(errWrite, errRead, ticket.Wait(ctx), env.Sleep(ctx, time.Second),
				stm.Do(ctx, func(tx *stm.Tx) error { rounds.Set(tx, rounds.Get(tx)+1); return nil }))
		}
		return err
	}
}

func TestOperationalFaultsHaveAnEffectAndAreUndone(t *testing.T) {
	for _, name := range []string{"none", "pause", "disk", "throttle", "skew", "drift"} {
		r := sim.Run(1, func(ctx context.Context) error {
			disk, net, rounds := simdisk.New(simdisk.Config{}), simnet.New(simnet.Config{}), stm.NewVar(0)
			f := scenario.Fault{Name: name, Every: 5 * time.Second, For: 10 * time.Second}
			return scenario.Scenario{
				Nodes: []scenario.Node{{Name: "a", Run: storeAndSend(t, disk, net, rounds)}},
				Faults: map[string][]scenario.Fault{
					"pause":    {scenario.Pause(f)},
					"disk":     {scenario.StallDisk(f, disk)},
					"throttle": {scenario.Throttle(f, net, 100, "a")},
					"skew":     {scenario.Skew(f, time.Second)},
					"drift":    {scenario.Drift(f, 100_000)},
				}[name],
				Until:    func(tx *stm.Tx) bool { return rounds.Get(tx) >= 50 },
				Liveness: &scenario.Liveness{Core: []string{"a"}, Progress: rounds.Get, By: 50, Within: 52 * time.Second},
			}.Run(ctx)
		})
		require.NoError(t, r.Err, name)
		require.Equal(t, name == "none", r.Elapsed == 100*time.Second, "%s: %v", name, r.Elapsed)
	}
}
