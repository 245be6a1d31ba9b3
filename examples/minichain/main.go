package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	consensushost "github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace/logsink"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := run(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "minichain:", err)
		os.Exit(1)
	}
}

// replica is one node and where to reach it.
type replica struct {
	*node.Node[names, claim]
	address string
}

// run is the whole network: when it returns, nothing of it is left.
func run(ctx context.Context, out io.Writer) error {
	genesis, keys := genesisAt(env.Now(ctx))
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		replicas := make([]replica, len(keys))
		for i, key := range keys {
			cfg, err := configOf(genesis, key)
			if err != nil {
				return err
			}
			for _, older := range replicas[:i] {
				cfg.Dial = append(cfg.Dial, older.address)
			}
			err = s.Daemon(ctx, fmt.Sprintf("node%d", i), func(ctx context.Context, ready func()) error {
				return serve(ctx, cfg, func(r replica) { replicas[i] = r; ready() })
			})
			if err != nil {
				return err
			}
		}
		if err := submit(ctx, newLedger(genesis), replicas, keys); err != nil {
			return err
		}
		agreed, err := stm.Query(ctx, func(tx *stm.Tx) names { return agreement(tx, replicas) })
		for _, name := range slices.Sorted(maps.Keys(agreed)) {
			owner := slices.IndexFunc(keys, func(k sign.PrivateKey) bool { return k.Public() == agreed[name] })
			fmt.Fprintf(out, "%s belongs to the key of node %d\n", name, owner)
		}
		return err
	})
}

// genesisAt is what all nodes must agree on, and the keys of its four validators.
func genesisAt(start time.Time) (chain.Genesis, []sign.PrivateKey) {
	g := chain.Genesis{Network: "minichain", Start: start.UTC().Truncate(time.Millisecond), SlotLength: 200 * time.Millisecond}
	keys := make([]sign.PrivateKey, 4) // drawn from no source of chance: a network in earnest uses sign.GenerateKey
	for i := range keys {
		keys[i] = sign.KeyFromSeed([32]byte{byte(i + 1)})
		public := keys[i].Public()
		g.Keys = append(g.Keys, public[:])
	}
	return g, keys
}

func configOf(g chain.Genesis, key sign.PrivateKey) (node.Config[names, claim], error) {
	st := store.NewMemory() // the engine and the node share one store
	engine, err := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: key, Store: st})
	return node.Config[names, claim]{
		Genesis: g, Engine: engine, K: 100, // a block is final at once; K bounds the states in memory
		Ledger: newLedger(g), Initial: names{}, Store: st, Peers: peers.NewLedger(peers.Config{}),
		Trace: tracers(slog.LevelWarn),
	}, err
}

// tracers tell on standard error what goes wrong; from slog.LevelDebug on also who comes and goes, and whom a node cannot reach.
func tracers(level slog.Level) node.Tracers {
	log := slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level})
	return node.Tracers{Peer: logsink.To[node.PeerEvent](log, "peer"), Consensus: logsink.To[consensushost.Event](log, "consensus")}
}

// serve runs a node until ctx ends.
func serve(ctx context.Context, cfg node.Config[names, claim], up func(replica)) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		h, err := registry.Acquire(s, "host", func(context.Context) (host.Host, error) {
			return golibp2p.New(golibp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), golibp2p.DisableRelay())
		}, func(_ context.Context, h host.Host) error { return h.Close() })
		if err != nil {
			return err
		}
		network, err := libp2p.Bind(s, h.Value(), libp2p.Config{Refuse: func(p p2p.PeerID) bool {
			return stm.Peek(ctx, func(tx *stm.Tx) bool { return cfg.Peers.Refused(tx, p) })
		}})
		if err != nil {
			return err
		}
		cfg.Network = network
		n, err := node.Start(ctx, s, cfg)
		if err != nil {
			return err
		}
		up(replica{n, network.Addrs()[0]})
		return nil // the node's tasks go on
	})
}

// submit gives three nodes a claim of their keys: two of them for the same name.
func submit(ctx context.Context, l ledger, replicas []replica, keys []sign.PrivateKey) error {
	for i, name := range []string{"alice", "alice", "bob"} {
		raw, err := l.sign(keys[i], name)
		if err != nil {
			return err
		}
		// Accepted is durable and pending, not won. A node that knows of the rival already refuses.
		if _, err := replicas[i].Pool().Submit(ctx, raw); err != nil && !errors.Is(err, errTaken) {
			return err
		}
	}
	return nil
}

// agreement waits until all nodes have one chain, and both names are on it.
func agreement(tx *stm.Tx, replicas []replica) names {
	first := replicas[0].Selection(tx)
	tx.Check(len(first.State) == 2)
	for _, r := range replicas {
		tx.Check(r.Tip(tx) == first.Tip())
	}
	return first.State
}
