package mempool_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// plain is a ledger that says nothing of its parts, so that a pool checks everything again.
type plain struct {
	mempool.Ledger[coin.State, coin.Transfer]
}

// coins is a chain of transfers between many accounts, without forks.
type coins struct {
	ledger  coin.Ledger
	genesis chain.Genesis
	keys    []sign.PrivateKey
	next    []uint64 // nonces
	blocks  map[chain.Point]chain.Block
	now     *stm.Var[selection]
}

type selection struct {
	fragment chain.Fragment
	state    coin.State
}

func newCoins(b testing.TB, accounts int) *coins {
	c := &coins{next: make([]uint64, accounts), blocks: map[chain.Point]chain.Block{}}
	var as []coin.Allocation
	for i := range accounts {
		key := sign.KeyFromSeed([32]byte{byte(i), byte(i >> 8), 9})
		c.keys = append(c.keys, key)
		as = append(as, coin.Allocation{Address: coin.AddressOf(key.Public()), Amount: 1 << 40})
	}
	raw, err := coin.EncodeAllocations(as)
	require.NoError(b, err)
	leader := c.keys[0].Public()
	c.genesis = chain.Genesis{Network: "bench", Start: time.UnixMilli(0), SlotLength: time.Second, Keys: [][]byte{leader[:]}, Ledger: raw}
	l, s, err := coin.NewLedger(c.genesis)
	require.NoError(b, err)
	c.ledger, c.now = l, stm.NewVar(selection{chain.NewFragment(c.genesis.Tip()), s})
	return c
}

// transfer is the next one of an account to one that is nobody else's.
func (c *coins) transfer(i int) []byte {
	i %= len(c.keys)
	t := coin.Transfer{To: coin.Address{byte(i), byte(i >> 8), 1}, Amount: 1, Fee: 1, Nonce: c.next[i]}
	c.next[i]++
	return coin.Sign(c.keys[i], c.genesis.Hash(), t).Bytes()
}

// open is a pool on that chain.
func (c *coins) open(ctx context.Context, s *registry.Scope, ledger mempool.Ledger[coin.State, coin.Transfer]) (*mempool.Pool[coin.State, coin.Transfer], error) {
	return mempool.Open(ctx, s, mempool.Config[coin.State, coin.Transfer]{
		Ledger: ledger, Store: store.NewMemory(), K: 10, Limits: mempool.Limits{CountMax: 1 << 18, BytesMax: 1 << 28},
		Selection: func(tx *stm.Tx) (chain.Fragment, coin.State) { s := c.now.Get(tx); return s.fragment, s.state },
		Block:     func(_ context.Context, p chain.Point) (chain.Block, error) { return c.blocks[p], nil },
	})
}

// grown is the selection with a block more, of some transfers.
func (c *coins) grown(ctx context.Context, ts []coin.Transfer) (selection, error) {
	at := c.now.Load(ctx)
	tip := at.fragment.Tip()
	body := c.ledger.Body(at.state, tip.Point.Slot+1, ts)
	h := chain.NewHeader(chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, nil)
	b, err := chain.NewBlock(h, body)
	if err != nil {
		return at, err
	}
	c.blocks[b.Point()] = b
	if at.state, err = c.ledger.Apply(at.state, b); err == nil {
		at.fragment, err = at.fragment.Append(h)
	}
	at.fragment = at.fragment.Trim(10)
	return at, err
}

// BenchmarkTouched is a pool's way to a new block that takes one in a hundred of its transfers, from its selection until the pool stands on it: with all the rest
// checked again, and with what the block has touched.
func BenchmarkTouched(b *testing.B) {
	const pending, taken = 8000, 80
	for _, peer := range []string{"all", "touched"} {
		b.Run(fmt.Sprintf("pending=%d/taken=%d/checked=%s", pending, taken, peer), func(b *testing.B) {
			c := newCoins(b, pending)
			ledger := mempool.Ledger[coin.State, coin.Transfer](c.ledger)
			if peer == "all" {
				ledger = plain{ledger}
			}
			require.NoError(b, registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
				pool, err := c.open(ctx, s, ledger)
				if err != nil {
					return err
				}
				for i := range pending {
					if err := pool.Offer(ctx, c.transfer(i)); err != nil {
						return err
					}
				}
				b.ResetTimer()
				for n := range b.N {
					b.StopTimer()
					snapshot, err := stm.Query(ctx, pool.Snapshot)
					if err != nil {
						return err
					}
					var ts []coin.Transfer
					for e := range snapshot.All() {
						if ts = append(ts, e.X); len(ts) == taken {
							break
						}
					}
					next, err := c.grown(ctx, ts)
					if err != nil {
						return err
					}
					b.StartTimer()
					if err := stm.Do(ctx, func(tx *stm.Tx) error { c.now.Set(tx, next); return nil }); err != nil {
						return err
					}
					err = stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(pool.Lagging().Snapshot(tx).Tip == next.fragment.Tip()); return nil })
					b.StopTimer()
					for i := range taken {
						if err == nil {
							err = pool.Offer(ctx, c.transfer(n*taken+i))
						}
					}
					if err != nil {
						return err
					}
					b.StartTimer()
				}
				return nil
			}))
		})
	}
}
