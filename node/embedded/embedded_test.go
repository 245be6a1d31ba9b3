package embedded_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// startAndStop returns errDone if a node with round-robin leaders has started.
func startAndStop(t *testing.T, c embedded.Config, g chain.Genesis, key sign.PrivateKey) error {
	return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		network, err := simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})
		require.NoError(t, err)
		_, err = embedded.Start(ctx, s, c, func(st store.Store) (node.Config[coin.State, coin.Transfer], error) {
			engine, err := node.RoundRobin(node.RoundRobinConfig{Genesis: g, Key: key, Store: st})
			require.NoError(t, err)
			ledger, initial, err := coin.NewLedger(g)
			return node.Config[coin.State, coin.Transfer]{
				Genesis: g, Engine: engine, K: 10, Ledger: ledger, Initial: initial, Network: network, Peers: peers.NewLedger(peers.Config{}),
				Encode: coin.EncodeState, Decode: ledger.Decoder(ctx),
			}, err
		})
		if err != nil {
			return err
		}
		return errDone
	})
}

func TestAFileElsewhereRevealsACopyOfTheDirectory(t *testing.T) {
	g, key := soleValidator()
	c := embedded.Config{Dir: filepath.Join(t.TempDir(), "new", "dir"), GenerationFile: filepath.Join(t.TempDir(), "f"), Metrics: prometheus.NewRegistry()}
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone)
	older := t.TempDir()
	require.NoError(t, os.CopyFS(older, os.DirFS(c.Dir)))
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone, "a restart registers the same metrics again")
	c.Dir = older
	require.ErrorIs(t, startAndStop(t, c, g, key), recovery.ErrStale)
	c.Dir, c.Join = t.TempDir(), true
	require.ErrorIs(t, startAndStop(t, c, g, sign.PrivateKey{}), errDone, "a full node has signed nothing")
}

func TestANewNetworkMayBeginInAnOldDirectory(t *testing.T) {
	first, key := soleValidator()
	second, c := first, embedded.Config{Dir: t.TempDir()}
	second.Network = "second"
	onEmptyStore := func(g chain.Genesis) error {
		require.NoError(t, os.RemoveAll(filepath.Join(c.Dir, "db")))
		return startAndStop(t, c, g, key)
	}
	require.ErrorIs(t, onEmptyStore(first), errDone)
	require.ErrorIs(t, onEmptyStore(second), errDone)
	require.ErrorIs(t, onEmptyStore(first), recovery.ErrStale)
}

func TestARefusedStoreCanBeRestored(t *testing.T) {
	g, key := soleValidator()
	c := embedded.Config{Store: store.NewMemory()}
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone)
	c.GenerationFile = filepath.Join(t.TempDir(), "f")
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone, "a store without a generation gets one")
	var checkpoint bytes.Buffer
	_, err := store.WriteCheckpoint(t.Context(), &checkpoint, c.Store)
	require.NoError(t, err)

	c.Store = store.NewMemory()
	require.ErrorIs(t, startAndStop(t, c, g, key), recovery.ErrStale)
	_, err = store.Restore(t.Context(), c.Store, &checkpoint)
	require.NoError(t, err)
	require.NoError(t, recovery.Rejoin(t.Context(), c.Store, recovery.Config{Genesis: g, Key: key, Stopped: time.Now(), GuardFile: c.GenerationFile}))
	require.ErrorIs(t, startAndStop(t, c, g, key), errDone)
}

func TestAPebbleStoreHasExactlyOneGuard(t *testing.T) {
	g, key := soleValidator()
	for _, file := range []string{"", filepath.Join(t.TempDir(), "f")} {
		dir := filepath.Join(t.TempDir(), "db")
		run := func() error {
			return registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
				db, err := pebble.Open(s, dir, pebble.Config{})
				require.NoError(t, err)
				return startAndStop(t, embedded.Config{Store: db, GenerationFile: file}, g, key)
			})
		}
		require.ErrorIs(t, run(), errDone)
		require.ErrorIs(t, run(), errDone)
		require.NoError(t, os.RemoveAll(dir))
		require.ErrorIs(t, run(), recovery.ErrStale)
		_, err := os.Stat(dir + ".generation")
		require.Equal(t, file == "", err == nil, "the default is used only without GenerationFile")
	}
}

func TestMistakesAreNamed(t *testing.T) {
	g, key := soleValidator()
	taken := prometheus.NewRegistry()
	taken.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "synod_ready"}))
	used := t.TempDir()
	require.ErrorIs(t, startAndStop(t, embedded.Config{Dir: used}, g, key), errDone)
	for text, c := range map[string]embedded.Config{
		"Config.Dir is missing": {},
		"is itself a store":     {Dir: filepath.Join(used, "db")},
		"Config.Store replaces": {Dir: t.TempDir(), Store: store.NewMemory()},
		"Config.Metrics":        {Store: store.NewMemory(), Metrics: taken},
		"no-such-directory":     {Store: store.NewMemory(), GenerationFile: filepath.Join(t.TempDir(), "no-such-directory", "f")},
	} {
		require.ErrorContains(t, startAndStop(t, c, g, key), text)
	}
}

func TestNoEngineIsRefusedBeforeAnyWrite(t *testing.T) {
	g, _ := soleValidator()
	c := embedded.Config{Store: store.NewMemory(), GenerationFile: filepath.Join(t.TempDir(), "f")}
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		_, err := embedded.Start(ctx, s, c, func(store.Store) (node.Config[coin.State, coin.Transfer], error) {
			return node.Config[coin.State, coin.Transfer]{Genesis: g}, nil
		})
		return err
	})
	require.ErrorIs(t, err, node.ErrNoEngine)
	require.NoFileExists(t, c.GenerationFile)
	for entry := range c.Store.Scan(nil, nil) {
		require.FailNow(t, "the store was written", "%q", entry.Key)
	}
}

func TestOrderedStopKeepsTheNodeForAYoungerDaemon(t *testing.T) {
	synctest.Test(t, stopInOrder)
}

func stopInOrder(t *testing.T) {
	g, key := soleValidator()
	ctx, signal := context.WithCancel(t.Context())
	defer signal()
	drained := errors.New("the daemon has not ended")
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		network, err := simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})
		require.NoError(t, err)
		n, err := startWith(ctx, s, embedded.Config{Dir: t.TempDir()}, g, key, coinConfig{Network: network, Peers: peers.NewLedger(peers.Config{})})
		require.NoError(t, err)
		return s.Daemon(ctx, "server", func(ctx context.Context, ready func()) error {
			ready()
			reach := func(height chain.BlockNo) error {
				limited, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				return stm.Await(limited, func(tx *stm.Tx) bool { return n.Tip(tx).BlockNo >= height })
			}
			if err := reach(2); err != nil || ctx.Err() != nil {
				return errors.Join(err, errors.New("the scope has closed when its body returned"))
			}
			signal()
			<-ctx.Done()
			tip := stm.Peek(t.Context(), n.Tip)
			drained = reach(tip.BlockNo + 3)
			return nil
		})
	}, registry.WithOrderedStop(time.Minute))
	require.NoError(t, drained)
	if err != nil {
		require.ErrorIs(t, err, context.Canceled)
	}
}
