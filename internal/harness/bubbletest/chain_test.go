package bubbletest_test

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/bubbletest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// rollbackMax exceeds the slots of the longest partition, so that a longest chain always heals.
const rollbackMax = 64

type coinConfig = node.Config[coin.State, coin.Transfer]

type validator struct {
	*node.Node[coin.State, coin.Transfer]
	boot *bubbletest.Boot
}

// payments is a chain of the coin ledger. Each validator has a client with an account of its own.
type payments struct {
	protocol catalog.Entry
	genesis  chain.Genesis

	mu       sync.Mutex
	nodes    []*validator
	accepted []uint64 // payments, by machine
	final    map[chain.BlockNo]chain.Tip
}

func account(machine int) coin.Address { return coin.AddressOf(bubbletest.Key(machine).Public()) }

func newPayments(t *testing.T, protocol catalog.Entry, machines int) *payments {
	g := chain.Genesis{Network: "bubble", Start: time.Now().UTC(), SlotLength: time.Second}
	var funds []coin.Allocation
	for machine := range machines {
		public := bubbletest.Key(machine).Public()
		g.Keys = append(g.Keys, public[:])
		funds = append(funds, coin.Allocation{Address: account(machine), Amount: 1 << 40})
	}
	var err error
	g.Ledger, err = coin.EncodeAllocations(funds)
	require.NoError(t, err)
	return &payments{
		protocol: protocol, genesis: g,
		nodes: make([]*validator, machines), accepted: make([]uint64, machines), final: map[chain.BlockNo]chain.Tip{},
	}
}

// Start also checks that the node has every payment that it has accepted, in its pool or its chain.
func (p *payments) Start(ctx context.Context, s *registry.Scope, b *bubbletest.Boot) error {
	around := embedded.Config{Store: b.Store, GenerationFile: filepath.Join(b.Dir, "generation"), Logger: slog.New(slog.DiscardHandler)}
	n, err := embedded.Start(ctx, s, around, func(store.Store) (coinConfig, error) { return p.configure(ctx, s, b) })
	if err != nil {
		return err
	}
	kept := stm.Peek(context.Background(), n.Pool().Snapshot).State.Account(account(b.Machine)).Next
	p.mu.Lock()
	defer p.mu.Unlock()
	if kept < p.accepted[b.Machine] {
		return fmt.Errorf("%w: node %d has %d of its %d payments", errLost, b.Machine, kept, p.accepted[b.Machine])
	}
	p.accepted[b.Machine] = kept // one more, if the power failed before the answer
	p.nodes[b.Machine] = &validator{n, b}
	return nil
}

func (p *payments) configure(ctx context.Context, s *registry.Scope, b *bubbletest.Boot) (coinConfig, error) {
	ledger, initial, err := coin.OpenLedger(ctx, p.genesis, b.Store)
	if err != nil {
		return coinConfig{}, err
	}
	scores := peers.NewLedger(peers.Config{})
	c := coinConfig{
		Genesis: p.genesis, K: rollbackMax, Ledger: ledger, Initial: initial, Peers: scores,
		States: ledger.States(), Encode: coin.EncodeState, Decode: ledger.Decoder(ctx),
	}
	for machine := range p.nodes {
		if machine != b.Machine {
			c.Dial = append(c.Dial, bubbletest.Address(machine))
		}
	}
	c.Engine, err = p.protocol.Engine(catalog.EngineConfig{Genesis: p.genesis, Key: bubbletest.Key(b.Machine), Store: b.Store})
	if err != nil {
		return c, err
	}
	refuse := func(peer p2p.PeerID) bool {
		return stm.Peek(context.Background(), func(tx *stm.Tx) bool { return scores.Refused(tx, peer) })
	}
	c.Network, err = b.Network(s, libp2p.Config{Protocols: c.Engine.Protocols(), Refuse: refuse})
	return c, err
}

func (p *payments) Request(ctx context.Context, machine int) error {
	p.mu.Lock()
	n, nonce := p.nodes[machine], p.accepted[machine]
	p.mu.Unlock()
	if n == nil {
		return nil
	}
	payment := coin.Sign(bubbletest.Key(machine), p.genesis.Hash(), coin.Transfer{To: coin.Address{1}, Amount: 1, Fee: 1, Nonce: nonce})
	_, err := n.Pool().Submit(ctx, payment.Bytes())
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && n.boot.Powered() {
		p.accepted[machine] = nonce + 1
	}
	return nil
}

// Check demands that no final block changes or differs between nodes, and that nobody votes twice.
func (p *payments) Check(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for machine, n := range p.nodes {
		if n == nil {
			continue
		}
		tip, equivocations := stm.Peek(context.Background(), n.Finalized), stm.Peek(context.Background(), n.Equivocations)
		if !n.boot.Powered() {
			continue
		}
		if len(equivocations) > 0 {
			return fmt.Errorf("%w: node %d has seen a double vote: %v", errDisagreement, machine, equivocations[0])
		}
		if seen, ok := p.final[tip.BlockNo]; ok && seen != tip {
			return fmt.Errorf("%w: node %d has finalized %v in place of %v", errDisagreement, machine, tip, seen)
		}
		p.final[tip.BlockNo] = tip
	}
	return nil
}

// Goal is one tip on all nodes, with every payment so far and a new one from each client.
func (p *payments) Goal() func(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := slices.Clone(p.accepted)
	return func(context.Context) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		for machine, n := range p.nodes {
			if n == nil || !n.boot.Powered() {
				return fmt.Errorf("node %d is down", machine)
			}
			state := stm.Peek(context.Background(), n.Selection).State
			for client, accepted := range before {
				if made := state.Account(account(client)).Next; made <= accepted {
					return fmt.Errorf("node %d has %d payments of client %d, want %d: %s", machine, made, client, accepted+1, stm.Peek(context.Background(), n.Explain))
				}
			}
			if tip, first := stm.Peek(context.Background(), n.Tip), stm.Peek(context.Background(), p.nodes[0].Tip); tip != first {
				return fmt.Errorf("node %d is at %v, and node 0 at %v", machine, tip, first)
			}
		}
		return nil
	}
}
