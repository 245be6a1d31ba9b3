package scenarios_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// deferringMachine cannot be saved while deferred is set.
type deferringMachine struct {
	host.StateMachine
	deferred bool
}

type deferredView struct{ host.SnapshotBytes }

func (deferredView) Save(context.Context, io.Writer) error { return host.ErrSnapshotDeferred }

func (m *deferringMachine) OpenSnapshot(ctx context.Context) (host.SnapshotView, error) {
	if m.deferred {
		return deferredView{}, nil
	}
	return m.StateMachine.OpenSnapshot(ctx)
}

func TestLogDefersSnapshotsAndTakesThemOnRequest(t *testing.T) {
	machine := &deferringMachine{new(durableCounter), true}
	cluster := assure.Cluster{Protocol: raft.Protocol(), Members: 1, Configure: func(_ int, c *host.Config) {
		c.Log.Machine, c.Log.SnapshotEvery = machine, 8
	}}
	test := func(ctx context.Context, n *assure.Network) error {
		log, err := n.Leader(ctx)
		if err != nil {
			return err
		}
		replica := stm.Peek(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 0) })
		status := func() host.Status { s := stm.Peek(ctx, replica.Status); return s }
		write := func(count int) {
			for range count {
				_, err := log.ProposeInTerm(ctx, status().Round, nil)
				assert.NoError(t, err)
			}
			assert.NoError(t, env.Sleep(ctx, 5*time.Second))
		}
		_, err = log.ProposeInTerm(ctx, status().Round+1, nil)
		assert.ErrorIs(t, err, replog.ErrNotLeader)

		write(20)
		_, err = replica.Snapshot(ctx)
		assert.ErrorIs(t, err, host.ErrSnapshotDeferred)
		assert.Zero(t, status().Log.Compacted)

		machine.deferred = false
		write(1)
		assert.Equal(t, status().Height, status().Log.Compacted, "the retry")
		write(1)
		index, err := replica.Snapshot(ctx)
		assert.Equal(t, status().Height, index)
		assert.Equal(t, index, status().Log.Compacted)
		return err
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return cluster.Run(ctx, test) }).Err)
}
