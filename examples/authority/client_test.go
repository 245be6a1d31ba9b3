package authority

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// pay submits raw, which is p with its signature, and reports whether p has run on the selected chain.
// It is safe to repeat. The client must be the only user of its key, and sign only p for p's nonce.
func pay(ctx context.Context, n *Node, p Payment, raw []byte) (paid bool, err error) {
	_, refusal := n.Pool.Submit(ctx, raw)
	at := stm.Peek(ctx, n.Chain.Selection) // after Submit, since the payment can run meanwhile
	account, _ := at.State.Get(p.From)
	if account.Nonce > p.Nonce {
		return true, nil // whatever the pool has said
	}
	return false, refusal
}

// openForgetful returns a node that takes unsigned blocks, and whose pool remembers four transactions.
func openForgetful(ctx context.Context, s *registry.Scope, genesis chain.Genesis, initial State) *Node {
	st, payments := store.NewMemory(), newLedger(genesis)
	c := must(chainsel.Open(ctx, s, chainsel.Config[State]{Genesis: genesis.Tip(), Initial: initial, Ledger: payments, Store: st, K: 4}))
	return &Node{Chain: c, Pool: must(mempool.Open(ctx, s, mempool.Config[State, Payment]{
		Ledger: payments, Store: st, Selection: c.Selected, Block: c.Block, BlockAt: c.BlockAt, K: c.K(),
		Limits: mempool.Limits{HistoryMax: 4},
	}))}
}

// receiveBlock gives a node the next block of a peer, and lets its pool follow.
func receiveBlock(ctx context.Context, t *testing.T, n *Node, raws ...[]byte) {
	tip, body := must(stm.Query(ctx, n.Chain.Tip)), must(chain.Marshal(raws))
	header := chain.NewHeader(chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
		BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, nil)
	must(must(n.Chain.AddBlock(ctx, chain.Block{Header: header, Body: body})).Wait(ctx))
	assert.NoError(t, env.Sleep(ctx, time.Millisecond))
}

func TestClientPaysOnceAfterACatchUp(t *testing.T) {
	client, other, shop := keyOf(0), keyOf(1), keyOf(2).Public()
	genesis := newGenesis(time.Unix(0, 0), shop)
	initial := State{}.Set(client.Public(), Account{Balance: 100}).Set(other.Public(), Account{Balance: 100})
	script := func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		n := openForgetful(ctx, s, genesis, initial)
		p := Payment{From: client.Public(), To: shop, Amount: 30}
		raw := must(Sign(genesis, client, p))
		assert.False(t, must(pay(ctx, n, p, raw)), "it is only pending")

		receiveBlock(ctx, t, n, raw)
		for nonce := range uint64(20) {
			receiveBlock(ctx, t, n, must(Sign(genesis, other, Payment{From: other.Public(), To: shop, Amount: 1, Nonce: nonce})))
		}
		_, err := n.Pool.Submit(ctx, raw)
		assert.ErrorIs(t, err, mempool.ErrUnsure, "the pool has forgotten the payment")
		assert.True(t, must(pay(ctx, n, p, raw)))

		overdrawn := Payment{From: client.Public(), To: shop, Amount: 71, Nonce: 1}
		paid, err := pay(ctx, n, overdrawn, must(Sign(genesis, client, overdrawn)))
		assert.False(t, paid)
		assert.ErrorIs(t, err, mempool.ErrRefused)
		return nil
	}
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, script) }).Err)
}
