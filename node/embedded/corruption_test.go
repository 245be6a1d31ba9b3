package embedded_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/rot"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// A full node without peers writes nothing, so only a watch on its store can stop it.
func TestAnIdleNodeStopsWhenAReadFailsItsStore(t *testing.T) {
	g, _ := soleValidator()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		network, err := simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})
		require.NoError(t, err)
		var db *pebble.DB
		_, err = embedded.Start(ctx, s, embedded.Config{Dir: t.TempDir()}, func(st store.Store) (node.Config[coin.State, coin.Transfer], error) {
			db = st.(*pebble.DB)
			engine, err := node.RoundRobin(node.RoundRobinConfig{Genesis: g})
			require.NoError(t, err)
			ledger, initial, err := coin.NewLedger(g)
			return node.Config[coin.State, coin.Transfer]{
				Genesis: g, Engine: engine, K: 10, Ledger: ledger, Initial: initial, Network: network, Peers: peers.NewLedger(peers.Config{}),
			}, err
		})
		require.NoError(t, err)
		rot.Fail(t, db)
		return nil
	})
	require.NoError(t, ctx.Err(), "the node has gone on")
	require.ErrorIs(t, err, store.ErrFailed)
	require.ErrorIs(t, err, pebble.ErrCorrupt)
	require.ErrorContains(t, err, "restore it with package node/recovery")
}

func TestTheRemediesForDamagedFilesWork(t *testing.T) {
	g, key := soleValidator()
	c := embedded.Config{Dir: t.TempDir()}
	db, generation := filepath.Join(c.Dir, "db"), filepath.Join(c.Dir, "generation")
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone)
	var checkpoint bytes.Buffer
	require.NoError(t, pebble.View(t.Context(), db, pebble.Config{}, func(ctx context.Context, st store.Store) error {
		_, err := store.WriteCheckpoint(ctx, &checkpoint, st)
		return err
	}))

	require.NoError(t, os.WriteFile(generation, nil, 0o600))
	require.ErrorContains(t, startAndStop(t, c, g, key), "delete that damaged file")
	require.NoError(t, os.Remove(generation))
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone)

	require.NoError(t, os.Remove(filepath.Join(db, "SYNOD")))
	require.ErrorContains(t, startAndStop(t, c, g, key), "move the store's directory aside, and restore it")
	require.NoError(t, os.Rename(db, db+".old"))
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		st, err := pebble.Open(s, db, pebble.Config{})
		require.NoError(t, err)
		_, err = store.Restore(ctx, st, &checkpoint)
		require.NoError(t, err)
		return recovery.Rejoin(ctx, st, recovery.Config{Genesis: g, Key: key, Stopped: time.Now(), GuardFile: generation})
	}))
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone)
}
