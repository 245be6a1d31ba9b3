package process_test

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// guarded runs a replica under a guard.
func guarded(ctx context.Context, c process.GuardConfig, replica func(context.Context) error) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		g, err := process.OpenGuard(ctx, c)
		if err != nil {
			return err
		}
		if err := g.Start(ctx, s); err != nil {
			return err
		}
		s.Go("replica", replica)
		return nil
	})
}

func runsFor(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return env.Sleep(ctx, d) }
}

func TestTheLastGenerationFollowsTheReplica(t *testing.T) {
	files := process.MemoryFiles{"f": []byte("0\n")}
	var atLastWrite string
	result := sim.Run(1, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(files.Mount(ctx), 3*time.Second)
		defer cancel()
		return guarded(ctx, process.GuardConfig{File: "f", Store: store.NewMemory(), Key: "k"}, func(ctx context.Context) error {
			err := errors.Join(env.Sleep(ctx, time.Hour), env.Sleep(env.WithoutCancel(ctx), time.Second))
			atLastWrite = string(files["f"])
			return err
		})
	})
	require.ErrorIs(t, result.Err, context.DeadlineExceeded)
	require.Equal(t, "2\n", atLastWrite)
	require.Equal(t, "3\n", string(files["f"]))
}

// The power fails during each step of the first advance and of the last.
func TestAPowerLossNeverMakesAStoreStale(t *testing.T) {
	files := process.MemoryFiles{}
	result := sim.Run(1, func(ctx context.Context) error {
		disk := simdisk.New(simdisk.Config{WriteTime: time.Millisecond, SyncTime: 3 * time.Millisecond})
		machine := simnode.New(ctx, "machine", simnode.Clock{})
		for after := time.Duration(0); after < 15*time.Millisecond; after += 100 * time.Microsecond {
			st, err := disk.Open(ctx)
			if err != nil {
				return err
			}
			c := process.GuardConfig{File: "f", Store: st, Key: "k"}
			if _, err := process.OpenGuard(files.Mount(ctx), c); err != nil {
				return err
			}
			err = machine.Start(ctx, func(ctx context.Context) error { return guarded(files.Mount(ctx), c, runsFor(time.Millisecond)) })
			if err := errors.Join(err, env.Sleep(ctx, after), machine.Crash(ctx), disk.PowerLoss(ctx)); err != nil {
				return err
			}
		}
		return nil
	})
	require.NoError(t, result.Err)
	_, err := process.OpenGuard(files.Mount(t.Context()), process.GuardConfig{File: "f", Store: store.NewMemory(), Key: "k"})
	require.ErrorIs(t, err, process.ErrStale)
}

func TestAGuardThatCannotWriteItsFileDoesNotStart(t *testing.T) {
	c := process.GuardConfig{File: filepath.Join(t.TempDir(), "missing", "f"), Store: store.NewMemory(), Key: "k"}
	run := func(ctx context.Context) error { return guarded(ctx, c, runsFor(5*time.Minute)) }
	require.ErrorIs(t, sim.Run(1, run).Err, fs.ErrNotExist)
}
