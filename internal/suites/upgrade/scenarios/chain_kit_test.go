//go:build wide

package scenarios

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// notes is a ledger whose state is the text of all transactions. A body is the hash of the next state, and
// then one line per transaction. Those that begin with "later" are left out of blocks before laterSlot.
type notes struct{}

const (
	laterSlot = 90
	rootBytes = len(chain.Hash{})
)

func (notes) Parse(raw []byte) (string, error) { return string(raw), nil }

func (notes) Check(text, line string) (string, error) {
	if slices.Contains(strings.Fields(text), line) {
		return text, errors.New("the note exists")
	}
	return text + line + "\n", nil
}

func (l notes) Body(text string, slot chain.Slot, lines []string) []byte {
	var added string
	for _, line := range lines {
		if slot >= laterSlot || !strings.HasPrefix(line, "later") {
			added += line + "\n"
		}
	}
	root := l.StateRoot(text + added)
	return append(root[:], added...)
}

func (notes) Apply(text string, b chain.Block) (string, error) {
	return text + string(b.Body[rootBytes:]), nil
}

func (notes) Transactions(b chain.Block) ([][]byte, error) {
	return bytes.Fields(b.Body[rootBytes:]), nil
}

func (notes) StateRoot(text string) chain.Hash { return chain.HashOf([]byte(text)) }

func (notes) BlockRoot(b chain.Block) (chain.Hash, bool) { return chain.Hash(b.Body), true }

func encodeNotes(text string) iter.Seq[[]byte] { return slices.Values([][]byte{[]byte(text)}) }

func decodeNotes(r io.Reader, _ chain.Block) (string, error) {
	text, err := io.ReadAll(r)
	return string(text), err
}

type nodeConfig = node.Config[string, string]

type engineMaker func(c nodeConfig, key sign.PrivateKey) (*node.Engine, error)

func roundRobin(c nodeConfig, key sign.PrivateKey) (*node.Engine, error) {
	return node.RoundRobin(node.RoundRobinConfig{Genesis: c.Genesis, Key: key, Store: c.Store})
}

// chainNode keeps its store across restarts.
type chainNode struct {
	*node.Node[string, string]
	process
	name   string
	config nodeConfig
	key    sign.PrivateKey // zero for a full node
	engine engineMaker     // called at each start
}

// newChain returns validators and then full nodes. None runs or dials another yet.
func (w *world) newChain(validators, fullNodes int) (nodes []*chainNode) {
	genesis := chain.Genesis{Network: "notes", Start: env.Now(w.ctx).UTC().Truncate(time.Millisecond), SlotLength: time.Second}
	for i := range validators {
		public := keyOf(i).Public()
		genesis.Keys = append(genesis.Keys, public[:])
	}
	for i := range validators + fullNodes {
		config := nodeConfig{
			Genesis: genesis, K: 4, Ledger: notes{}, Initial: "genesis\n", Store: store.NewMemory(),
			Encode: encodeNotes, Decode: decodeNotes, SnapshotEvery: 4,
		}
		n := &chainNode{process: process{world: w}, name: fmt.Sprint("node", i), config: config, engine: roundRobin}
		if i < validators {
			n.key = keyOf(i)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func (n *chainNode) start() (err error) {
	n.process, err = n.world.launch(p2p.PeerID(n.name), func(ctx context.Context, s *registry.Scope, network *simnet.Node) (err error) {
		config := n.config
		config.Network, config.Peers = network, peers.NewLedger(peers.Config{})
		if config.Engine, err = n.engine(config, n.key); err != nil {
			return err
		}
		n.Node, err = node.Start(ctx, s, config)
		return err
	})
	return err
}

func (n *chainNode) height() chain.BlockNo { return query(n.world, n.Tip).BlockNo }

func (n *chainNode) reach(height chain.BlockNo) {
	err := stm.Await(n.world.within(2*time.Minute), func(tx *stm.Tx) bool { return n.Tip(tx).BlockNo >= height })
	n.world.NoError(err, "%s does not reach block %d", n.name, height)
}

func (n *chainNode) submit(prefix string, count int) {
	for i := range count {
		_, err := n.Pool().Submit(n.world.soon(), fmt.Append(nil, prefix, i))
		n.world.NoError(err)
	}
}
