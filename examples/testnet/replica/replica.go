package replica

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/testnet/api"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mdns"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
	"github.com/synodkit/synod/trace"
	"github.com/synodkit/synod/trace/promsink"
)

// Replica is a node with what surrounds it. Made by [Listen].
type Replica struct {
	cfg      Config
	scope    *registry.Scope
	listener net.Listener
	store    store.Store
	guard    *recovery.Guard // nil without Config.GuardFile
	network  *libp2p.Network
	peers    *peers.Ledger
	core     core.Config
	genesis  chain.Hash
	metrics  metrics
	node     *stm.Var[*core.Node] // nil until it runs
}

// Listen opens what the node needs in s. Both sockets are bound when it returns.
func Listen(ctx context.Context, s *registry.Scope, cfg Config) (*Replica, error) {
	cfg, err := cfg.complete()
	if err != nil {
		return nil, err
	}
	r := &Replica{
		cfg: cfg, scope: s, genesis: cfg.Genesis.Hash(), peers: peers.NewLedger(peers.Config{}), metrics: newMetrics(),
		node: stm.NewVar[*core.Node](nil).Label("replica." + cfg.Name),
	}
	if r.core, err = core.NewConfig(cfg.Genesis); err != nil {
		return nil, err
	}
	if r.listener, err = listen(s, cfg.HTTP); err != nil {
		return nil, err
	}
	if r.store, err = openStore(s, cfg.Dir); err != nil {
		return nil, err
	}
	if r.core.Order, err = r.order(); err != nil {
		return nil, err
	}
	if r.network, err = r.bind(ctx, s); err != nil {
		return nil, err
	}
	if err := r.openGuard(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// Start runs the node, which keeps connected to the given addresses, and answers over HTTP.
func (r *Replica) Start(ctx context.Context, dial []string) error {
	cfg := r.core
	cfg.Store, cfg.Network, cfg.Peers, cfg.Dial, cfg.Targets = r.store, r.network, r.peers, dial, r.cfg.Targets
	cfg.K, cfg.Key, cfg.Mempool, cfg.Trace, cfg.SnapshotEvery = r.cfg.depth, r.cfg.Keys.Leader, r.cfg.limits, r.tracers(), r.cfg.every
	if r.cfg.Join && cfg.Order == nil {
		if err := r.join(ctx, cfg); err != nil {
			return err
		}
	}
	n, err := node.Start(ctx, r.scope, cfg)
	if err != nil {
		return r.locate(err)
	}
	if err := stm.Do(ctx, func(tx *stm.Tx) error { r.node.Set(tx, n); return nil }); err != nil {
		return err
	}
	if r.guard != nil {
		r.scope.Go("guard", r.guard.Run)
	}
	if r.cfg.Nearby {
		r.scope.Go("mdns", func(ctx context.Context) error {
			return mdns.Run(ctx, mdns.Config{
				Service: mdns.Service(r.genesis), Addrs: r.network.Addrs, Found: n.Learn,
				Tracer: trace.Tee(logged[mdns.Paused](r, "mdns"), promsink.To[mdns.Paused](r.metrics, "mdns")),
			})
		})
	}
	r.metrics.watch(n, r.store)
	serve(r.scope, r.listener, api.NewHandler(r, api.Extra{Metrics: r.metrics.handler, Scopes: r.Dump, Checkpoint: r.Checkpoint}))
	return nil
}

// locate says where the store is that an error is about.
func (r *Replica) locate(err error) error {
	if errors.Is(err, node.ErrIdentity) && r.cfg.Dir != "" {
		return fmt.Errorf("replica: %s: %w", r.cfg.Dir, err)
	}
	return err
}

// Name is the one of Config.
func (r *Replica) Name() string { return r.cfg.Name }

// Address is the multiaddress with the peer id, for others to dial.
func (r *Replica) Address() string { return r.network.Addrs()[0] }

// PeerID is the host's identity.
func (r *Replica) PeerID() p2p.PeerID { return r.network.Self() }

// URL is the base of the node's HTTP interface.
func (r *Replica) URL() string { return "http://" + r.listener.Addr().String() }

// Node is the running node, nil before Start.
func (r *Replica) Node(tx *stm.Tx) *core.Node { return r.node.Get(tx) }

// Peers is the ledger of the peers' conduct.
func (r *Replica) Peers() *peers.Ledger { return r.peers }

// Disconnect closes the connection to a peer. To keep it closed, have Config.Refuse refuse the peer first.
func (r *Replica) Disconnect(p p2p.PeerID) { r.network.Disconnect(p, p2p.CodeShutdown) }

// Dump writes the tree of the node's scopes.
func (r *Replica) Dump(w io.Writer) error {
	_, err := io.Copy(w, strings.NewReader(registry.Dump(r.scope).String()))
	return err
}

func openStore(s *registry.Scope, dir string) (store.Store, error) {
	if dir == "" {
		return store.NewMemory(), nil
	}
	return pebble.Open(s, dir, pebble.Config{})
}

// bind makes the libp2p host and the network on it.
func (r *Replica) bind(ctx context.Context, s *registry.Scope) (*libp2p.Network, error) {
	refuse, seed := r.refusal(ctx), r.cfg.Keys.Host.Seed()
	h, err := registry.Acquire(s, "libp2p host", func(context.Context) (host.Host, error) {
		return libp2p.NewHost(libp2p.HostConfig{
			Key: ed25519.NewKeyFromSeed(seed[:]), Refuse: refuse, RefuseFrom: r.closed(ctx), Transport: r.cfg.Transport, Listen: r.cfg.Listen,
			Metrics: r.metrics.standard,
		})
	}, func(_ context.Context, h host.Host) error { return h.Close() })
	if err != nil {
		return nil, err
	}
	return libp2p.Bind(s, h.Value(), libp2p.Config{Protocols: node.Protocols(r.core.Order), Refuse: refuse})
}

// refusal is the transport's question, answered by the peer ledger and by Config.
func (r *Replica) refusal(ctx context.Context) func(p2p.PeerID) bool {
	refused := core.Refusal(ctx, r.peers)
	return func(p p2p.PeerID) bool { return refused(p) || r.cfg.Refuse(p) }
}

// closed is the transport's question about addresses.
func (r *Replica) closed(ctx context.Context) func(netip.Addr) bool {
	ctx = context.WithoutCancel(ctx)
	return func(from netip.Addr) bool {
		closed, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return r.peers.RefusedFrom(tx, from) }) // cannot fail: it never waits
		return closed
	}
}
