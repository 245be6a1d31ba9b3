//go:build wide

package scenarios

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// auction is a ledger that accepts one bid. Its state is that bid.
type auction struct{}

func (auction) Parse(raw []byte) (string, error) { return string(raw), nil }

func (auction) Check(winner, bid string) (string, error) {
	if winner != "" {
		return winner, errors.New("sold")
	}
	return bid, nil
}

func (auction) Transactions(b chain.Block) (bids [][]byte, _ error) {
	for bid := range strings.FieldsSeq(string(b.Body)) {
		bids = append(bids, []byte(bid))
	}
	return bids, nil
}

// auctionChain has no forks. Its selection shows the last auctionK blocks.
type auctionChain struct{ blocks *stm.Var[[]chain.Block] }

const auctionK = 3

func (c auctionChain) selection(tx *stm.Tx) (f chain.Fragment, winner string) {
	f = chain.NewFragment(chain.Tip{Point: chain.Point{Hash: chain.HashOf([]byte("auction"))}})
	for _, b := range c.blocks.Get(tx) {
		f, _ = f.Append(b.Header)
		winner += string(b.Body)
	}
	return f.Trim(auctionK), winner
}

func (c auctionChain) block(ctx context.Context, p chain.Point) (chain.Block, error) {
	return c.blocks.Load(ctx)[p.Slot-1], nil
}

func (c auctionChain) add(w *world, body string) {
	w.NoError(stm.Do(w.ctx, func(tx *stm.Tx) error {
		f, _ := c.selection(tx)
		h := chain.NewHeader(chain.Fields{
			Slot: f.Tip().Point.Slot + 1, BlockNo: f.Tip().BlockNo + 1, Prev: f.Tip().Point.Hash,
			BodyHash: chain.HashOf([]byte(body)), BodySize: uint32(len(body)),
		}, nil)
		b, err := chain.NewBlock(h, []byte(body))
		blocks := c.blocks.Get(tx)
		c.blocks.Set(tx, append(blocks[:len(blocks):len(blocks)], b))
		return err
	}))
	w.NoError(env.Sleep(w.ctx, time.Second))
}

// A pool without an index doubts a refusal after blocks that it has missed. A restart alone misses none.
func TestPoolRefusesALostBidAfterARestart(t *testing.T) {
	simulate(t, func(w *world) {
		c := auctionChain{stm.NewVar[[]chain.Block](nil)}
		for range 2 * auctionK {
			c.add(w, "")
		}
		cfg := mempool.Config[string, string]{Ledger: auction{}, Selection: c.selection, Block: c.block, Store: store.NewMemory(), K: auctionK}
		submit := func() error {
			return registry.Run(w.ctx, func(ctx context.Context, s *registry.Scope) error {
				pool, err := mempool.Open(ctx, s, cfg)
				if err == nil {
					_, err = pool.Submit(ctx, []byte("ours"))
				}
				return err
			})
		}
		w.NoError(submit())
		c.add(w, "theirs")
		w.ErrorIs(submit(), mempool.ErrRefused)
	})
}
