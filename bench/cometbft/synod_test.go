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
	"github.com/synodkit/synod/store/pebble"
)

// ours is nodes of package node, ordered by Tendermint.
type ours struct {
	nodes []*node.Node[pairs, pair]
	done  chan int
	end   func()
}

func startOurs(b *testing.B) network {
	o := &ours{nodes: make([]*node.Node[pairs, pair], validators), done: make(chan int, 10_000)}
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
		cfg := node.Config[pairs, pair]{Genesis: g, K: 100, Ledger: ledger{}, Initial: newPairs(), Store: st, Peers: peers.NewLedger(peers.Config{}), Dial: dial}
		if cfg.Engine, err = hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: keyOf(i), Store: st, Idle: time.Minute}); err != nil {
			return err
		}
		h, err := registry.Acquire(s, "host", func(context.Context) (host.Host, error) {
			return libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(append(make([]byte, 31), byte(i+100))), Transport: libp2p.TCP})
		}, func(_ context.Context, h host.Host) error { return h.Close() })
		if err != nil {
			return err
		}
		network, err := libp2p.Bind(s, h.Value(), libp2p.Config{Protocols: cfg.Engine.Protocols()})
		if err != nil {
			return err
		}
		cfg.Network = network
		if o.nodes[i], err = node.Start(ctx, s, cfg); err != nil {
			return err
		}
		dial = append(dial, network.Addrs()[0])
	}
	s.Go("count", o.count)
	close(ready)
	return nil
}

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

// count tells what the first node has on its chain.
func (o *ours) count(ctx context.Context) error {
	for was := 0; ; {
		n, err := stm.Query(ctx, func(tx *stm.Tx) int {
			n := o.nodes[0].Selection(tx).State.Len()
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
	return o.nodes[to].Pool().Offer(ctx, raw) // in memory, as CheckTx has it
}

func (o *ours) stop() { o.end() }

func (o *ours) committed() <-chan int { return o.done }
