package main

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/rollup/internal/checkpoint"
	"github.com/synodkit/synod/examples/rollup/internal/explorer"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type (
	config    = node.Config[kvledger.State, kvledger.Tx]
	chainNode = node.Node[kvledger.State, kvledger.Tx]
)

var (
	alice = sign.KeyFromSeed([32]byte{100})
	bob   = sign.KeyFromSeed([32]byte{101}).Public()
)

// world is a simulated network of the rollup, with a client that runs no node.
type world struct {
	*require.Assertions
	ctx     context.Context
	scope   *registry.Scope
	net     *simnet.Net
	genesis chain.Genesis
	keys    []sign.PrivateKey
	nonce   uint64 // alice's next

	client       *simnet.Node
	statements   *request.Endpoint[sign.PublicKey, explorer.Statement]
	certificates *request.Endpoint[chain.BlockNo, checkpoint.Answer]
}

func simulate(t *testing.T, sequencers int, script func(*world)) {
	over := errors.New("the script is over")
	report := sim.Run(1, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, 10*time.Minute)
		defer cancel()
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			w := &world{Assertions: require.New(t), ctx: ctx, scope: s, net: simnet.New(simnet.Config{Latency: 10 * time.Millisecond})}
			w.found(sequencers)
			w.startClient()
			script(w)
			return over
		})
	})
	require.ErrorIs(t, report.Err, over)
}

func (w *world) found(sequencers int) {
	w.genesis = chain.Genesis{
		Network: "rollup", Start: env.Now(w.ctx).UTC().Truncate(time.Second), SlotLength: time.Second,
		Ledger: app().Genesis(kvledger.Genesis{Accounts: []sign.PublicKey{alice.Public()}}),
	}
	for i := range sequencers {
		key := sign.KeyFromSeed([32]byte{byte(i + 1)})
		public := key.Public()
		w.keys = append(w.keys, key)
		w.genesis.Keys = append(w.genesis.Keys, public[:])
	}
}

func (w *world) startClient() {
	var err error
	w.client, err = w.net.Join(w.ctx, "client", simnet.NodeConfig{})
	w.NoError(err)
	w.statements, err = request.NewEndpoint(w.ctx, w.scope, w.client, explorer.Kind, nil)
	w.NoError(err)
	w.certificates, err = request.NewEndpoint(w.ctx, w.scope, w.client, checkpoint.Kind, nil)
	w.NoError(err)
	w.scope.Go("client", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: w.client, Sessions: []mesh.Session{w.statements.Session(), w.certificates.Session()}})
	})
}

// machine describes a node, and keeps its store over restarts.
type machine struct {
	name  string
	key   sign.PrivateKey
	dial  []string
	joins bool          // by a state sync
	edit  func(*config) // may be nil
	store store.Store
}

func (w *world) sequencer(i int) *machine {
	m := &machine{name: fmt.Sprint("sequencer", i), key: w.keys[i]}
	for earlier := range i {
		m.dial = append(m.dial, fmt.Sprint("sequencer", earlier))
	}
	return m
}

// start runs a machine's node until s ends.
func (w *world) start(ctx context.Context, s *registry.Scope, m *machine) *chainNode {
	if m.store == nil {
		m.store = store.NewMemory()
	}
	network, err := w.net.Join(ctx, p2p.PeerID(m.name), simnet.NodeConfig{})
	w.NoError(err)
	engine, err := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: w.genesis, Key: m.key, Store: m.store})
	w.NoError(err)
	cfg, err := program().Open(ctx, spec.Node{Name: m.name, Genesis: w.genesis, Store: m.store, Scope: s, Key: m.key})
	w.NoError(err)
	cfg.Genesis, cfg.K, cfg.SnapshotEvery, cfg.Engine = w.genesis, 10, 10, engine
	cfg.Store, cfg.Network, cfg.Peers, cfg.Dial = m.store, network, peers.NewLedger(peers.Config{}), m.dial
	if m.edit != nil {
		m.edit(&cfg)
	}
	if m.joins {
		_, err = node.Join(ctx, cfg)
		w.NoError(err)
	}
	n, err := node.Start(ctx, s, cfg)
	w.NoError(err)
	return n
}

func (w *world) run(m *machine) *chainNode { return w.start(w.ctx, w.scope, m) }

func (w *world) await(what string, holds func(*stm.Tx) bool) {
	w.NoError(stm.Await(w.ctx, func(tx *stm.Tx) bool { return holds(tx) }), what)
}

// pay sends an amount from alice to bob, and returns it as the index should list it.
func (w *world) pay(n *chainNode, amount uint64) explorer.Payment {
	raw, err := app().Sign(kvledger.Envelope{Genesis: w.genesis.Hash(), Key: alice, Nonce: w.nonce}, payment{bob, amount})
	w.NoError(err)
	w.nonce++
	id, err := n.Pool().Submit(w.ctx, raw)
	w.NoError(err)
	var block chain.BlockNo
	w.await("the payment is final", func(tx *stm.Tx) bool {
		status := n.TxStatus(tx, id)
		block = status.At.BlockNo
		return status.Final
	})
	return explorer.Payment{Block: block, From: alice.Public().String(), To: bob.String(), Amount: amount}
}

// statement asks a node for bob's statement until that has reached a block.
func (w *world) statement(name string, least chain.BlockNo) explorer.Statement {
	peer, err := w.client.Connect(w.ctx, name)
	w.NoError(err)
	for {
		statement, err := w.statements.Call(w.ctx, peer, bob)
		w.NoError(err)
		if statement.Block >= least {
			return statement
		}
		w.NoError(env.Sleep(w.ctx, time.Second))
	}
}

func (w *world) certificate(name string, block chain.BlockNo) checkpoint.Answer {
	peer, err := w.client.Connect(w.ctx, name)
	w.NoError(err)
	answer, err := w.certificates.Call(w.ctx, peer, block)
	w.NoError(err)
	return answer
}
