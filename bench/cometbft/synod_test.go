package cometbft

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// ours is Synod's validators, ordered by Tendermint.
type ours struct {
	open  opener
	nodes []validator
	done  chan int
	end   func()
}

// validator is a running node.
type validator struct {
	address string
	offer   func(ctx context.Context, raw []byte) error
	state   func(tx *stm.Tx) pairs
}

// setup is what a validator starts from.
type setup struct {
	genesis chain.Genesis
	key     sign.PrivateKey
	store   store.Store
	host    host.Host
	dial    []string
}

type opener func(ctx context.Context, s *registry.Scope, c setup) (validator, error)

func startOurs(b *testing.B) network { return startWith(b, openNode) }

func startWith(b *testing.B, open opener) network {
	o := &ours{open: open, done: make(chan int, 10_000)}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return o.run(ctx, s, b.TempDir(), ready) })
	}()
	o.end = func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			b.Error(err)
		}
	}
	select {
	case <-ready:
	case err := <-ended:
		b.Fatal(err)
	}
	return o
}

func (o *ours) run(ctx context.Context, s *registry.Scope, dir string, ready chan struct{}) error {
	g := chain.Genesis{Network: "bench", Start: time.Now().UTC().Truncate(time.Millisecond), SlotLength: time.Millisecond}
	for i := range validators {
		public := keyOf(i).Public()
		g.Keys = append(g.Keys, public[:])
	}
	var dial []string
	for i := range validators {
		st, err := pebble.Open(s, fmt.Sprint(dir, "/", i), pebble.Config{})
		if err != nil {
			return err
		}
		h, err := registry.Acquire(s, "host", func(context.Context) (host.Host, error) {
			return libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(append(make([]byte, 31), byte(i+100))), Transport: libp2p.TCP})
		}, func(_ context.Context, h host.Host) error { return h.Close() })
		if err != nil {
			return err
		}
		v, err := o.open(ctx, s, setup{g, keyOf(i), st, h.Value(), dial})
		if err != nil {
			return err
		}
		o.nodes, dial = append(o.nodes, v), append(dial, v.address)
	}
	s.Go("count", o.count)
	close(ready)
	return nil
}

// openNode starts a validator of package node.
func openNode(ctx context.Context, s *registry.Scope, c setup) (validator, error) {
	engine, err := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: c.genesis, Key: c.key, Store: c.store, Idle: time.Minute})
	if err != nil {
		return validator{}, err
	}
	network, err := libp2p.Bind(s, c.host, libp2p.Config{Protocols: engine.Protocols()})
	if err != nil {
		return validator{}, err
	}
	n, err := node.Start(ctx, s, node.Config[pairs, pair]{
		Genesis: c.genesis, K: 100, Ledger: ledger{}, Initial: newPairs(), Store: c.store,
		Peers: peers.NewLedger(peers.Config{}), Dial: c.dial, Engine: engine, Network: network,
	})
	if err != nil {
		return validator{}, err
	}
	return validator{network.Addrs()[0], n.Pool().Offer, func(tx *stm.Tx) pairs { return n.Selection(tx).State }}, nil
}

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

// count tells what the first node has on its chain.
func (o *ours) count(ctx context.Context) error {
	for was := 0; ; {
		n, err := stm.Query(ctx, func(tx *stm.Tx) int {
			n := o.nodes[0].state(tx).Len()
			tx.Check(n > was)
			return n
		})
		if err != nil {
			return err
		}
		o.done <- n - was
		was = n
	}
}

func (o *ours) submit(ctx context.Context, to int, raw []byte) error {
	return o.nodes[to].offer(ctx, raw) // in memory, as CheckTx has it
}

func (o *ours) stop() { o.end() }

func (o *ours) committed() <-chan int { return o.done }
