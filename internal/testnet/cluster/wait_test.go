package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestSuspensionDoesNotUseUpALimit(t *testing.T) {
	var held bool
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		laptop, at := simnode.New(ctx, "laptop", simnode.Clock{}), env.Now(ctx).Add(time.Hour+5*time.Second)
		return errors.Join(laptop.Start(ctx, func(ctx context.Context) (err error) {
			held, err = Within(ctx, 10*time.Second, func(tx *stm.Tx) bool { return env.Reached(tx, at) })
			return err
		}), env.Sleep(ctx, time.Second), laptop.Pause(ctx), env.Sleep(ctx, time.Hour), laptop.Resume(ctx), laptop.Wait(ctx))
	}).Err)
	require.True(t, held)
}
