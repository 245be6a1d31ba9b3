package libp2p_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// hangLimit ends a test that hangs. No assertion depends on it.
const hangLimit = time.Minute

// world is one test's scope and chain.
type world struct {
	*testing.T
	ctx     context.Context
	scope   *registry.Scope
	genesis chain.Genesis
}

func leaderKey(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i), 1}) }

func run(t *testing.T, leaders int, test func(w world)) {
	ctx, cancel := context.WithTimeout(t.Context(), hangLimit)
	defer cancel()
	genesis := chain.Genesis{Network: "interop", Start: time.Now().UTC().Truncate(time.Second), SlotLength: 100 * time.Millisecond}
	for i := range leaders {
		public := leaderKey(i).Public()
		genesis.Keys = append(genesis.Keys, public[:])
	}
	world{T: t, ctx: ctx, genesis: genesis}.during(test)
}

// during runs f, and then stops the nodes that it has started. Their hosts live on.
func (w world) during(f func(w world)) {
	done := errors.New("done")
	require.ErrorIs(w, registry.Run(w.ctx, func(ctx context.Context, s *registry.Scope) error {
		f(world{w.T, ctx, s, w.genesis})
		return done
	}), done)
}

func (w world) host(options ...golibp2p.Option) host.Host {
	return w.hostAt("/ip4/127.0.0.1/tcp/0", options...)
}

func (w world) hostAt(listen string, options ...golibp2p.Option) host.Host {
	h, err := golibp2p.New(append(options, golibp2p.ListenAddrStrings(listen))...)
	require.NoError(w, err)
	w.Cleanup(func() { _ = h.Close() })
	return h
}

func (w world) connect(from, to host.Host) {
	require.NoError(w, from.Connect(w.ctx, *host.InfoFromHost(to)))
}

func (w world) await(what string, holds func(tx *stm.Tx) bool) {
	w.Helper()
	require.NoError(w, stm.Do(w.ctx, func(tx *stm.Tx) error { tx.Check(holds(tx)); return nil }), what)
}

// poll waits for a condition inside libp2p.
func (w world) poll(what string, holds func() bool) {
	w.Helper()
	require.Eventually(w, holds, hangLimit, 10*time.Millisecond, what)
}

func query[T any](w world, f func(*stm.Tx) T) T {
	x, err := stm.Query(w.ctx, f)
	require.NoError(w, err)
	return x
}

// slots is a ledger without transactions whose state is the slot of every block.
type slots struct{}

func (slots) Parse([]byte) (int, error)                         { return 0, errors.New("no transactions") }
func (slots) Check(s []chain.Slot, _ int) ([]chain.Slot, error) { return s, nil }
func (slots) Body([]chain.Slot, chain.Slot, []int) []byte       { return []byte("empty") }
func (slots) Transactions(chain.Block) ([][]byte, error)        { return nil, nil }
func (slots) Apply(s []chain.Slot, b chain.Block) ([]chain.Slot, error) {
	return append(slices.Clip(s), b.Header.Slot()), nil
}

type config = node.Config[[]chain.Slot, int]

type replica struct {
	*node.Node[[]chain.Slot, int]
	host   host.Host
	net    *libp2p.Network
	scores *peers.Ledger
}

// start starts a full node.
func (w world) start(h host.Host, cfg config) replica {
	return w.startLeader(h, sign.PrivateKey{}, cfg)
}

func (w world) startLeader(h host.Host, key sign.PrivateKey, cfg config) replica {
	cfg.Genesis, cfg.K, cfg.Ledger, cfg.Store = w.genesis, 1000, slots{}, store.NewMemory()
	engine, err := node.RoundRobin(node.RoundRobinConfig{Genesis: cfg.Genesis, Key: key, Store: cfg.Store})
	require.NoError(w, err)
	cfg.Engine = engine
	scores := peers.NewLedger(peers.Config{})
	net, err := libp2p.Bind(w.scope, h, libp2p.Config{Protocols: engine.Protocols(), Refuse: func(p p2p.PeerID) bool {
		return stm.Peek(context.Background(), func(tx *stm.Tx) bool { return scores.Refused(tx, p) })
	}})
	require.NoError(w, err)
	cfg.Network, cfg.Peers, cfg.RetryMin, cfg.RetryMax = net, scores, 10*time.Millisecond, 50*time.Millisecond
	n, err := node.Start(w.ctx, w.scope, cfg)
	require.NoError(w, err)
	return replica{n, h, net, scores}
}

func (r replica) follows(tx *stm.Tx, other replica) bool {
	return slices.Contains(r.Peers(tx), other.net.Self())
}

// converge waits until the chain has grown by some blocks and all nodes have the same tip.
func (w world) converge(blocks chain.BlockNo, nodes ...replica) {
	w.Helper()
	height := query(w, nodes[0].Tip).BlockNo + blocks
	w.await("one chain", func(tx *stm.Tx) bool {
		tip := nodes[0].Tip(tx)
		return tip.BlockNo >= height && !slices.ContainsFunc(nodes, func(r replica) bool { return r.Tip(tx) != tip })
	})
}

func (w world) noViolations(nodes ...replica) {
	for _, n := range nodes {
		require.Empty(w, query(w, n.Violations))
	}
}
