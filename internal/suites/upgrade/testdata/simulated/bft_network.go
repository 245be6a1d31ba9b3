package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	validators = 4
	follower   = validators // its number
)

type bftNode = bftchain.Node[[]string, string]

// network is four validators on package bftchain, and a follower.
type network struct {
	ctx    context.Context
	scope  *registry.Scope
	net    *simnet.Net
	config bftchain.Config[[]string, string] // without a key and a store
	nodes  []*bftNode
}

func protocolNamed(name string) host.Protocol {
	sampling := snowman.Defaults()
	sampling.AlphaConfidence = sampling.AlphaPreference // the default needs all four validators
	for _, p := range []host.Protocol{
		tendermint.Protocol(), jolteon.Protocol(), smartbft.Protocol(), modsmart.Protocol(), algorand.Protocol(),
		icc.Protocol(), must(sampling.Protocol()), gasper.Protocol(), bullshark.Protocol(), mysticeti.Protocol(),
	} {
		if own, _ := p.Describe(); own == name {
			return p
		}
	}
	log.Fatalf("no protocol has the name %q", name)
	return nil
}

func newNetwork(ctx context.Context, s *registry.Scope, start time.Time) *network {
	c := bftchain.Config[[]string, string]{
		Protocol: protocolNamed(*protocol), Ledger: words{},
		Genesis:  chain.Genesis{Network: "words", Start: start, SlotLength: time.Millisecond},
		Evidence: func(context.Context, host.Evidence) { log.Fatal("a validator has signed twice") },
		Blame:    func(_ context.Context, peer string, err error) { log.Fatalf("node %s is blamed: %v", peer, err) },
	}
	if _, traits := c.Protocol.Describe(); traits.Ticks { // it works in each slot
		c.Genesis.SlotLength = time.Second
	}
	if !*full {
		c.SnapshotEvery, c.Retain = 2, 6
	}
	for i := range validators {
		public := keyOf(i).Public()
		c.Genesis.Keys = append(c.Genesis.Keys, public[:])
	}
	return &network{ctx: ctx, scope: s, net: simnet.New(simnet.Config{Latency: 10 * time.Millisecond}), config: c}
}

// open adds the next node, which has no peers yet.
func (w *network) open(st store.Store) {
	c := w.config
	c.Store = st
	if i := len(w.nodes); i != follower {
		c.Key = keyOf(i)
	}
	w.nodes = append(w.nodes, must(bftchain.Open(w.ctx, w.scope, c)))
}

func (w *network) connect(i int) (disconnect func()) {
	sessions := w.nodes[i].Sessions
	if _, traits := w.config.Protocol.Describe(); traits.Merges {
		sessions = w.nodes[i].Replica.Sessions() // without its peers' transactions, a validator proposes empty batches
	}
	task := registry.Fork(w.scope, fmt.Sprint("mesh ", i), func(ctx context.Context) (struct{}, error) {
		endpoint := must(w.net.Join(ctx, p2p.PeerID(strconv.Itoa(i)), simnet.NodeConfig{}))
		defer endpoint.Leave()
		return struct{}{}, mesh.Run(ctx, mesh.Config{Network: endpoint, Sessions: sessions, Dial: []string{"0", "1", "2", "3"}})
	})
	return func() { task.Cancel(context.Canceled) }
}

func (w *network) pass(d time.Duration) { must(0, env.Sleep(w.ctx, d)) }

func (w *network) submit(i int, word string, dots int) {
	must(w.nodes[i].Pool.Submit(w.ctx, []byte(word+strings.Repeat(".", dots))))
}

// awaitFinal waits until every node has a word in a final block.
func (w *network) awaitFinal(word string) {
	end := env.Now(w.ctx).Add(3 * time.Minute)
	for i, n := range w.nodes {
		has := func(tx *stm.Tx) bool { return slices.Contains(n.Chain.Selection(tx).State, word) }
		must(0, stm.Await(w.ctx, func(tx *stm.Tx) bool { return has(tx) || env.Reached(tx, end) }))
		if !stm.Peek(w.ctx, has) {
			log.Fatalf("node %d lacks %q: %s", i, word, stm.Peek(w.ctx, n.Replica.Status).Explain(nil))
		}
	}
}
