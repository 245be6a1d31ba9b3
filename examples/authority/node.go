package authority

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

const (
	k               = 1000     // the deepest rollback
	paymentBytesMax = 64 << 10 // of one block; at least the pool's TxBytesMax
)

// Node follows the chain, and relays blocks and payments over its Sessions.
type Node struct {
	Chain    *chainsel.Chain[State]
	Pool     *mempool.Pool[State, Payment]
	Sessions []mesh.Session

	schedule *leaderschedule.Schedule
	blocks   *relay.Relay
	store    store.Store
}

// Start resumes the node that st holds. All nodes of a network need the same genesis and initial state.
func Start(ctx context.Context, s *registry.Scope, st store.Store, genesis chain.Genesis, initial State) (*Node, error) {
	schedule, err := leaderschedule.New(genesis)
	if err != nil {
		return nil, err
	}
	payments := newLedger(genesis)
	c, err := chainsel.Open(ctx, s, chainsel.Config[State]{
		Genesis: genesis.Tip(), Initial: initial, Ledger: payments, Store: st, K: k,
		CheckHeader:    schedule.CheckHeader,
		StagedBytesMax: 2 * k * chain.BodyBytesMax,
	})
	if err != nil {
		return nil, err
	}
	pool, err := mempool.Open(ctx, s, mempool.Config[State, Payment]{
		Ledger: payments, Store: st, Selection: c.Selected, Block: c.Block, BlockAt: c.BlockAt, K: k, DropMalformed: true,
	})
	if err != nil {
		return nil, err
	}
	blocks := relay.New(s, c, relay.Config{SlotStart: genesis.SlotStart})
	return &Node{c, pool, append(blocks.Sessions, relay.Transactions(pool)), schedule, blocks, st}, nil
}

// Forge makes a block in each slot of a leader's key, until ctx ends. The tracer receives what became of each slot.
func (n *Node) Forge(ctx context.Context, key sign.PrivateKey, tracer trace.Tracer[leaderschedule.Event]) error {
	signer, err := leaderschedule.OpenSigner(n.schedule, key, n.store)
	if err != nil {
		return err
	}
	return leaderschedule.Forger{Signer: signer, Tip: n.Chain.Tip, Body: n.body, Submit: n.submit, Tracer: tracer}.Run(ctx)
}

func (n *Node) body(tx *stm.Tx, _ chain.Slot, tip chain.Tip) func() []byte {
	tx.Check(!n.blocks.HoldsBack(tx))
	state, pending := n.Chain.Selection(tx).State, n.Pool.Snapshot(tx)
	return func() []byte {
		raws := [][]byte{}
		for _, e := range pending.FitEntries(tip, state, paymentBytesMax) {
			raws = append(raws, e.Raw)
		}
		body, _ := chain.Marshal(raws) // a short list of bytes always has an encoding
		return body
	}
}

func (n *Node) submit(ctx context.Context, b chain.Block) error {
	added, err := n.Chain.AddBlock(ctx, b)
	if err != nil {
		return err
	}
	result, err := added.Wait(ctx)
	if err != nil {
		return err
	}
	return result.Err
}
