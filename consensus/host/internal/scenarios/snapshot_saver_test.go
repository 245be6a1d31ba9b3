package scenarios_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// deferringToyApp is a Snapshotter that is not Persistent.
type deferringToyApp struct {
	*toyApp
	*deferringSnapshots
}

type deferringSnapshots struct {
	host.Snapshotter
	deferred bool
}

func (s *deferringSnapshots) OpenSnapshot(ctx context.Context) (host.SnapshotView, error) {
	if s.deferred {
		return deferredView{}, nil
	}
	return s.Snapshotter.OpenSnapshot(ctx)
}

func newDeferringToyApp(a *toyApp, deferred bool) deferringToyApp {
	return deferringToyApp{a, &deferringSnapshots{aheadStreamedToyApp{aheadToyApp{a}}, deferred}}
}

func TestRequestedSnapshotEndsTheReplayAndIsNotOffered(t *testing.T) {
	for _, streamed := range []bool{false, true} {
		withToys(t, chainedToy(), func(n *toyNet) {
			x := n.nodes[0]
			if streamed {
				x.config.App = newDeferringToyApp(x.app, false)
			}
			n.start(0, 1, 2)
			n.reach(5, 0)
			applied := x.app.applied
			for range 2 {
				height, err := x.Snapshot(n.ctx)
				n.NoError(err)
				n.Len(applied, int(height))
				offer, err := x.ServeSnapshot(n.ctx, "", []byte{1, 16: 1})
				n.NoError(err)
				n.Empty(offer)
				n.start(0)
				n.Equal(applied, x.app.applied)
				n.Equal(1, x.app.calls)
			}
		})
	}
}

func TestDecisionsAreKeptBehindADeferredSnapshot(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[0]
		app := newDeferringToyApp(x.app, true)
		x.config.App, x.config.SnapshotEvery, x.config.Keep = app, 2, 2
		n.start(0, 1, 2)
		n.reach(12, 0)
		_, err := x.Snapshot(n.ctx)
		n.ErrorIs(err, host.ErrSnapshotDeferred)
		_, err = x.Decision(n.ctx, 1)
		n.NoError(err)
		app.deferred = false
		n.reach(16, 0)
		_, err = x.Decision(n.ctx, 1)
		n.ErrorIs(err, host.ErrPruned)
	})
}

func TestLegacySnapshotIsReadAndThenReplaced(t *testing.T) {
	for _, inParts := range []bool{false, true} {
		withToys(t, chainedToy(), func(n *toyNet) {
			x := n.nodes[4]
			n.start(0, 1, 2, 4)
			n.reach(3, 4)
			space, b := records.Space{Store: x.config.Store, Protocol: "toy"}, new(store.Batch)
			tip, err := space.Get([]byte("toy/tip"))
			n.NoError(err)
			s, key := x.app.at(len(x.app.applied)), "toy/snapshot"
			b.Put(append(space.Key("/part/", 99), 0, 0, 0, 0), []byte("interrupted"))
			if inParts {
				b.Put(append(space.Key("/part/", s.Height), 0, 0, 0, 0), s.Data[:4])
				b.Put(append(space.Key("/part/", s.Height), 0, 0, 0, 1), s.Data[4:])
				hash := chain.HashOf(s.Data)
				key, s.Data = "toy/manifest", hash[:]
			}
			record, err := chain.Marshal([][]byte{tip, s.State, s.Data})
			n.NoError(err)
			b.Put([]byte(key), record)
			n.NoError(space.Commit(n.ctx, b))

			x.config.SnapshotEvery = 6
			n.start(4)
			n.Equal(1, x.app.calls)
			n.reach(7, 0, 4)
			n.Zero(n.keys(4, key) + n.keys(4, "toy/part/"))
			n.start(4)
			n.LessOrEqual(x.app.calls, 2)
			n.reach(8, 0, 4)
		})
	}
}

// lendingCounter is a DurableMachine with large repeatable views.
type lendingCounter struct {
	durableCounter
	open int
}

type lentView struct {
	host.SnapshotBytes
	of *lendingCounter
}

func (lentView) Repeatable() bool { return true }
func (v lentView) Release()       { v.of.open-- }

func (m *lendingCounter) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	m.open++
	return lentView{append(binary.BigEndian.AppendUint64(nil, m.Count), make([]byte, 300_000)...), m}, nil
}

// The stores of nodes 0 and 1 fail at the first chunk.
func TestRepeatableViewIsSentAndExportedWithoutACopy(t *testing.T) {
	for _, p := range []host.Protocol{raft.Protocol(), zab.Protocol(), kraft.Protocol()} {
		var machines [3]lendingCounter
		cluster := assure.Cluster{Protocol: p, Members: 3, Configure: func(node int, c *host.Config) {
			c.Log.Machine, c.Log.SnapshotEvery, c.Log.Trailing = &machines[node], 8, 1
			if node < 2 {
				c.Store = &smallStore{Store: c.Store}
			}
		}}
		test := func(ctx context.Context, n *assure.Network) error {
			for _, restart := range []bool{false, true} {
				require.NoError(t, errors.Join(n.Stop(ctx, 2), env.Sleep(ctx, time.Minute))) // until the log is no longer kept for it
				log, err := n.Leader(ctx)
				for i := 0; i < 20 && err == nil; i++ {
					_, err = log.Propose(ctx, nil)
				}
				require.NoError(t, errors.Join(err, env.Sleep(ctx, 5*time.Second)))
				var backup bytes.Buffer
				var restored durableCounter
				_, err = log.Export(ctx, &backup, host.ExportOptions{})
				require.NoError(t, err)
				require.NoError(t, host.Backups{Store: store.NewMemory()}.Read(ctx, &backup, &restored, func(host.Backup) error { return nil }))
				require.Equal(t, machines[0].Count, restored.Count)
				require.Zero(t, machines[0].open+machines[1].open)
				if restart { // nothing commits before node 2 has the snapshot
					require.NoError(t, errors.Join(machines[0].Sync(ctx), n.Stop(ctx, 0, 1), n.Start(ctx, 0)))
				}
				require.NoError(t, errors.Join(n.Start(ctx, 2), n.Reach(ctx, machines[0].Index, 2)))
				require.Equal(t, machines[0].Count, machines[2].Count)
				require.Equal(t, 1, machines[0].open+machines[1].open)
			}
			return nil
		}
		require.NoError(t, sim.Run(1, func(ctx context.Context) error { return cluster.Run(ctx, test) }).Err)
	}
}
