package combinations

import (
	"context"
	"errors"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

// atSite runs a script in a simulation, with new stores and networks.
func atSite(t *testing.T, script func(ctx context.Context, s *registry.Scope, at site)) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		networks, err := newNetworks(ctx)
		require.NoError(t, err)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			script(ctx, s, site{&instance{name: "part", born: env.Now(ctx), decided: map[uint64]string{}}, newStores(), networks})
			return nil
		})
	}).Err)
}

func (at site) nodeConfig(t *testing.T) node.Config[[]string, string] {
	cfg := node.Config[[]string, string]{Ledger: words{}}
	cfg.Genesis, cfg.K, cfg.Store = nodetest.Genesis(at.born, 1), 10, at.stores[0]
	cfg.Network, cfg.Peers = at.networks[0], peers.NewLedger(peers.Config{})
	var err error
	cfg.Engine, err = hosted.New(tendermint.Protocol(), hosted.Config{Genesis: cfg.Genesis, Key: key(0), Store: cfg.Store})
	require.NoError(t, err)
	return cfg
}

// unreadable fails the scans that begin at a key.
type unreadable struct {
	store.Store
	from string
}

var errUnreadable = errors.New("unreadable")

func (u *unreadable) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	if string(from) != u.from {
		return u.Store.Scan(from, to)
	}
	return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, errUnreadable) }
}

func TestNodeStartsInTheScopeInWhichItHasFailedToOpenItsPool(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		st := &unreadable{at.stores[0], "mempool/"}
		at.stores[0] = st
		_, err := node.Start(ctx, s, at.nodeConfig(t))
		require.ErrorIs(t, err, errUnreadable)
		st.from = "nothing"
		_, err = node.Start(ctx, s, at.nodeConfig(t))
		require.NoError(t, err)
	})
}

func TestNodeKeepsTheKeysOfAnEngineThatDoesNotRunYet(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		cfg := at.nodeConfig(t)
		cfg.Engine.Run = func(ctx context.Context, _ *node.Tree) error { return env.Sleep(ctx, time.Hour) }
		_, err := node.Start(ctx, s, cfg)
		require.NoError(t, err)
		err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			at.networks, _ = newNetworks(ctx)
			_, err := startReplicas(tendermint.Protocol(), 1)(ctx, s, at)
			return err
		})
		require.ErrorContains(t, err, `a replica of tendermint needs those that begin with "tendermint/", and a node has them`)
		require.ErrorIs(t, peers.NewLedger(peers.Config{}).Keep(ctx, cfg.Store), keyclaim.ErrInUse)
	})
}

func TestSecondStateTreeWithoutAChainStopsTheWritesOfTheFirst(t *testing.T) {
	atSite(t, func(ctx context.Context, _ *registry.Scope, at site) {
		first, err := state.Open(ctx, at.stores[0], state.Config{})
		require.NoError(t, err)
		second, err := state.Open(ctx, at.stores[0], state.Config{})
		require.NoError(t, err)
		require.NoError(t, second.Commit(ctx, second.Empty(), chain.Tip{BlockNo: 1}))
		require.ErrorContains(t, first.Commit(ctx, first.Empty(), chain.Tip{BlockNo: 2}), "store.Under")
	})
}

func TestSecondRuleTableOfOneNameDoesNotRun(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		run := func(ctx context.Context) error {
			table := rule.Table[struct{}]{Name: "idle", New: func(*rule.Space) struct{} { return struct{}{} }}
			m, err := rule.Open(ctx, table, rule.Wiring{Store: at.stores[0], Out: func(context.Context, []rule.Message) error { return nil }})
			require.NoError(t, err)
			return m.Run(ctx)
		}
		s.Go("first", run)
		require.NoError(t, env.Sleep(ctx, time.Second))
		require.ErrorIs(t, run(ctx), keyclaim.ErrInUse)
	})
}

// A service under a Byzantine protocol has no log, so it may have the name of another module's.
func TestDeletedServiceLeavesTheLogOfItsNameAlone(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		useLog, err := startLog("")(ctx, s, at)
		require.NoError(t, err)
		require.NoError(t, useLog(ctx, 1))

		networks, err := newNetworks(ctx)
		require.NoError(t, err)
		n, err := service.NewNode(ctx, s, service.NodeConfig{Network: networks[0], Store: at.stores[0], Key: key(0)})
		require.NoError(t, err)
		data, err := service.OpenDiskMap(ctx, n.Store(), "words")
		require.NoError(t, err)
		r, err := service.Open(ctx, s, service.Config{Node: n, Protocol: tendermint.Protocol(), Peers: others(1)}, wordMap{data})
		require.NoError(t, err)
		require.NoError(t, r.Close(ctx))
		require.NoError(t, n.DeleteGroup(ctx, ""))

		_, err = at.stores[0].Get([]byte("log//identity"))
		require.NoError(t, err)
		require.ErrorContains(t, host.DeleteLog(ctx, at.stores[0], "zab", ""), "written by protocol raft, not zab")
	})
}

func TestSecondServiceNodeWithAGenerationFileNeedsItsOwnKeys(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		start := func(member int, st store.Store) error {
			_, err := service.NewNode(ctx, s, service.NodeConfig{Network: at.networks[member], Store: st, Key: key(member), GenerationDir: t.TempDir()})
			return err
		}
		require.NoError(t, start(0, at.stores[0]))
		err := start(1, at.stores[0])
		require.ErrorIs(t, err, keyclaim.ErrInUse)
		require.ErrorContains(t, err, "run all groups on one Node")
		require.NoError(t, start(1, store.Under(at.stores[0], "second/")))
	})
}

// A service divides its store further, which must not count against the program's prefix.
func TestServiceRunsUnderTheLongestPrefix(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		for i, st := range at.stores {
			at.stores[i] = store.Under(st, strings.Repeat("p", store.PrefixBytesMax))
		}
		name := strings.Repeat("n", 64)
		use, err := startService(tendermint.Protocol(), name, name)(ctx, s, at)
		require.NoError(t, err)
		require.NoError(t, use(ctx, 1))
	})
}

func TestBFTChainBesideAReplicaOfItsProtocolFailsToOpenAndWritesNothing(t *testing.T) {
	atSite(t, func(ctx context.Context, s *registry.Scope, at site) {
		_, err := startReplicas(tendermint.Protocol(), 1)(ctx, s, at)
		require.NoError(t, err)
		require.NoError(t, env.Sleep(ctx, time.Second))
		_, err = startBFTChain(ctx, s, at)
		require.ErrorIs(t, err, keyclaim.ErrInUse)
		for e := range store.Under(at.stores[0], "chain/").Scan(nil, nil) {
			t.Errorf("the store has the chain's key %q", e.Key)
		}
	})
}
