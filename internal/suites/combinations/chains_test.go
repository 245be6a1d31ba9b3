package combinations

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// words is a ledger whose state lists its transactions.
type words struct{}

func (words) Parse(raw []byte) (string, error) { return string(raw), nil }

func (words) Check(s []string, word string) ([]string, error) {
	if slices.Contains(s, word) {
		return nil, fmt.Errorf("%q is taken", word)
	}
	return append(slices.Clip(s), word), nil
}

func (words) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (words) Apply(s []string, b chain.Block) ([]string, error) {
	return slices.Concat(s, strings.Fields(string(b.Body))), nil
}

func (words) Body(_ []string, _ chain.Slot, txs []string) []byte {
	return []byte(strings.Join(txs, " "))
}

type (
	wordChain = chainsel.Chain[[]string]
	wordPool  = mempool.Pool[[]string, string]
)

func (at site) genesisTip() chain.Tip { return chain.Tip{Point: chain.Point{Hash: at.cluster()}} }

func (at site) openChain(ctx context.Context, s *registry.Scope, st store.Store) (*wordChain, error) {
	return chainsel.Open(ctx, s, chainsel.Config[[]string]{
		Genesis: at.genesisTip(), Ledger: words{}, Store: st, K: 2, CheckHeader: func(*chain.Header) error { return nil },
	})
}

func openPool(ctx context.Context, s *registry.Scope, st store.Store, c *wordChain) (*wordPool, error) {
	return mempool.Open(ctx, s, mempool.Config[[]string, string]{Ledger: words{}, Store: st, Selection: c.Selected, Block: c.Block, K: c.K()})
}

// extend adds a block to one chain, and returns the state of another once that has the block.
func extend[S any](ctx context.Context, from, to *chainsel.Chain[S], word string) (s S, _ error) {
	tip, body := stm.Peek(ctx, from.Tip), []byte(word)
	header := chain.NewHeader(chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, nil)
	if _, err := from.AddBlock(ctx, chain.Block{Header: header, Body: body}); err != nil {
		return s, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) S {
		tx.Check(to.Tip(tx) == header.Tip())
		return to.Selection(tx).State
	})
}

func startChain(ctx context.Context, s *registry.Scope, at site) (use, error) {
	c, err := at.openChain(ctx, s, at.stores[0])
	return func(ctx context.Context, n int) error {
		got, err := extend(ctx, c, c, at.word(n))
		return cmp.Or(err, at.expect(n, got))
	}, err
}

// startPool starts a pool whose transactions stay pending, so that only its journal has them.
func startPool(ctx context.Context, s *registry.Scope, at site) (use, error) {
	c, err := at.openChain(ctx, s, store.NewMemory())
	if err != nil {
		return nil, err
	}
	pool, err := openPool(ctx, s, at.stores[0], c)
	return func(ctx context.Context, n int) error {
		if _, err := pool.Submit(ctx, []byte(at.word(n))); err != nil {
			return err
		}
		pending, err := stm.Query(ctx, pool.Snapshot)
		return cmp.Or(err, at.expect(n, pending.State))
	}, err
}

func startRelay(ctx context.Context, s *registry.Scope, at site) (use, error) {
	var chains [members]*wordChain
	var pools [members]*wordPool
	for i, st := range at.stores {
		var err error
		if chains[i], err = at.openChain(ctx, s, st); err != nil {
			return nil, err
		}
		if pools[i], err = openPool(ctx, s, st, chains[i]); err != nil {
			return nil, err
		}
		sessions := append(relay.New(s, chains[i], relay.Config{}).Sessions, relay.Transactions(pools[i]))
		s.Go("mesh", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: at.networks[i], Sessions: sessions, Dial: others(i)})
		})
	}
	return func(ctx context.Context, n int) error {
		id, err := pools[1].Submit(ctx, []byte(at.word(n)))
		if err == nil {
			err = stm.Await(ctx, func(tx *stm.Tx) bool { return pools[0].Has(tx, id) })
		}
		if err != nil {
			return err
		}
		got, err := extend(ctx, chains[0], chains[1], at.word(n))
		return cmp.Or(err, at.expect(n, got))
	}, nil
}

// treeLedger appends each block's body to one entry of a tree.
type treeLedger struct{}

var treeKey = []byte("words")

func (treeLedger) Apply(t state.Tree, b chain.Block) (state.Tree, error) {
	old, err := t.Get(treeKey)
	if err != nil {
		return t, err
	}
	return t.Update(state.Entry{Key: treeKey, Value: slices.Concat(old, []byte(" "), b.Body)})
}

// startTree keeps the states of a chain in the shared store, and its blocks apart.
func startTree(prefix string) starter {
	return func(ctx context.Context, s *registry.Scope, at site) (use, error) {
		db, err := state.Open(ctx, at.stores[0], state.Config{Prefix: prefix})
		if err != nil {
			return nil, err
		}
		c, err := chainsel.Open(ctx, s, chainsel.Config[state.Tree]{
			Genesis: at.genesisTip(), Ledger: treeLedger{}, Initial: db.Empty(), K: 1, SnapshotEvery: 1,
			Store: store.Under(at.stores[0], at.name+" blocks/"),
			States: state.States[state.Tree]{
				DB: db, ToTree: func(t state.Tree) state.Tree { return t }, FromTree: func(t state.Tree) (state.Tree, error) { return t, nil },
			},
			Encode: func(state.Tree) iter.Seq[[]byte] { return slices.Values([][]byte{}) },
			Decode: func(io.Reader, chain.Block) (state.Tree, error) { return state.Tree{}, errors.ErrUnsupported },
		})
		return func(ctx context.Context, n int) error {
			tree, err := extend(ctx, c, c, at.word(n))
			if err != nil {
				return err
			}
			got, err := tree.Get(treeKey)
			return cmp.Or(err, at.expect(n, strings.Fields(string(got))))
		}, err
	}
}

// finalWords is words as package bftchain takes it.
type finalWords struct{ words }

func (finalWords) Body(txs [][]byte) []byte { return bytes.Join(txs, []byte(" ")) }

func (finalWords) Encode(s []string) iter.Seq[[]byte] {
	return slices.Values([][]byte{[]byte(strings.Join(s, " "))})
}

func (finalWords) Decode(r io.Reader, _ chain.Block) ([]string, error) {
	text, err := io.ReadAll(r)
	return strings.Fields(string(text)), err
}

func startBFTChain(ctx context.Context, s *registry.Scope, at site) (use, error) {
	genesis := nodetest.Genesis(at.born, members)
	genesis.Network = at.name
	var nodes [members]*bftchain.Node[[]string, string]
	for i, st := range at.stores {
		n, err := bftchain.Open(ctx, s, bftchain.Config[[]string, string]{
			Protocol: tendermint.Protocol(), Genesis: genesis, Ledger: finalWords{}, Key: key(i), Store: st,
		})
		if err != nil {
			return nil, err
		}
		nodes[i] = n
		s.Go("mesh", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: at.networks[i], Sessions: n.Sessions, Dial: others(i)})
		})
	}
	return func(ctx context.Context, n int) error {
		if _, err := nodes[0].Pool.Submit(ctx, []byte(at.word(n))); err != nil {
			return err
		}
		got, err := stm.Query(ctx, func(tx *stm.Tx) []string {
			for _, member := range nodes {
				tx.Check(slices.Contains(member.Chain.Selection(tx).State, at.word(n)))
			}
			return nodes[1].Chain.Selection(tx).State
		})
		return cmp.Or(err, at.expect(n, got))
	}, nil
}

// startNodes starts chain nodes under a protocol of the host, or with round-robin leaders if that is nil.
func startNodes(protocol host.Protocol) starter {
	return func(ctx context.Context, s *registry.Scope, at site) (use, error) {
		genesis := nodetest.Genesis(at.born, members)
		genesis.Network = at.name
		var nodes [members]*node.Node[[]string, string]
		for i, st := range at.stores {
			cfg := node.Config[[]string, string]{Ledger: words{}}
			cfg.Genesis, cfg.K, cfg.Store = genesis, 100, st
			cfg.Network, cfg.Peers, cfg.Dial = at.networks[i], peers.NewLedger(peers.Config{}), others(i)
			var err error
			if protocol == nil {
				cfg.Engine, err = node.RoundRobin(node.RoundRobinConfig{Genesis: genesis, Key: key(i), Store: st})
			} else {
				cfg.Engine, err = hosted.New(protocol, hosted.Config{Genesis: genesis, Key: key(i), Store: st})
			}
			if err == nil {
				nodes[i], err = node.Start(ctx, s, cfg)
			}
			if err != nil {
				return nil, err
			}
		}
		return func(ctx context.Context, n int) error {
			if _, err := nodes[0].Pool().Submit(ctx, []byte(at.word(n))); err != nil {
				return err
			}
			got, err := stm.Query(ctx, func(tx *stm.Tx) []string {
				for _, member := range nodes {
					tx.Check(slices.Contains(member.Selection(tx).State, at.word(n)))
				}
				return nodes[1].Selection(tx).State
			})
			return cmp.Or(err, at.expect(n, got))
		}, nil
	}
}
