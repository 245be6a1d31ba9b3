package authority

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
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
	ledger   rules
}

// rules is what the chain and the pool need of a ledger.
type rules interface {
	chainsel.Ledger[State]
	mempool.Ledger[State, Payment]
}

// Start resumes the node that st holds. All nodes of a network need the same genesis and initial state.
func Start(ctx context.Context, s *registry.Scope, st store.Store, genesis chain.Genesis, initial State) (*Node, error) {
	return startWith(ctx, s, st, genesis, initial, newLedger(genesis))
}

// startWith lets tests use a stricter ledger.
func startWith(ctx context.Context, s *registry.Scope, st store.Store, genesis chain.Genesis, initial State, payments rules) (*Node, error) {
	schedule, err := leaderschedule.New(genesis)
	if err != nil {
		return nil, err
	}
	c, err := chainsel.Open(ctx, s, chainsel.Config[State]{
		Genesis: genesis.Tip(), Initial: initial, Ledger: payments, Store: st, K: k,
		CheckHeader: schedule.CheckHeader,
	})
	if err != nil {
		return nil, err
	}
	pool, err := mempool.Open(ctx, s, mempool.Config[State, Payment]{
		Ledger: payments, Store: st, Selection: c.Selected, Block: c.Block, BlockAt: c.BlockAt, K: k,
	})
	if err != nil {
		return nil, err
	}
	blocks := relay.New(s, c, relay.Config{SlotStart: genesis.SlotStart})
	return &Node{c, pool, append(blocks.Sessions, relay.Transactions(pool)), schedule, blocks, st, payments}, nil
}
