package core

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

// K is the depth below which a testnet's blocks are final.
const K = 2160

// Node is a running node of a testnet.
type Node = node.Node[coin.State, coin.Transfer]

// Config is what one is made of.
type Config = node.Config[coin.State, coin.Transfer]

// NewConfig is what all nodes of a network have in common. A node's own are Store, Network, Peers, Dial, Key and Trace. Nodes in one process that are made
// of copies of one Config verify each transfer's signature once between them: the ledger remembers valid ones, and no verdict depends on what it remembers.
func NewConfig(g chain.Genesis) (Config, error) {
	ledger, initial, err := coin.NewLedger(g)
	return Config{Genesis: g, K: K, Ledger: ledger, Initial: initial, Encode: coin.EncodeState, Decode: ledger.DecodeState}, err
}

// Refusal is a transport's question whether to refuse a peer, answered by the ledger of the peers' conduct, also after the end of ctx.
func Refusal(ctx context.Context, l *peers.Ledger) func(p2p.PeerID) bool {
	ctx = env.WithoutCancel(ctx)
	return func(p p2p.PeerID) bool {
		refused, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return l.Refused(tx, p) }) // cannot fail: it never waits
		return refused
	}
}

// Account is what an address has on the selected chain, and its next nonce after what is pending at this node.
func Account(tx *stm.Tx, n *Node, a coin.Address) coin.Account {
	selected, pending := n.Selection(tx).State.Account(a), n.Pool().Lagging().Snapshot(tx).State.Account(a)
	selected.Next = max(selected.Next, pending.Next) // the pool may be a moment behind the selection
	return selected
}
