package hosted_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
)

const dags = "mysticeti bullshark"

func (c *cluster) payment(from int, nonce, amount uint64) []byte {
	return coin.Sign(key(from), c.Genesis.Hash(), coin.Transfer{To: address(9), Amount: amount, Nonce: nonce, Fee: 1}).Bytes()
}

// The nodes have different options, the stakes change, and all lose power.
func TestDAGNodesDeriveOneChain(t *testing.T) {
	simulate(t, sample("mysticeti", dags), func(c *cluster) {
		c.Tune = func(i int, cfg *config, _ *hosted.Config) { cfg.BodyBytesMax = 2000 * (i + 1) }
		c.Start(0, 1, 2, 3, 4)
		c.Reach(4, 4)
		for nonce := range uint64(5) {
			_, err := c.Node(4).Pool().Submit(c.Ctx, c.payment(5, nonce, 1))
			c.NoError(err)
		}
		c.send(4, 5, coin.Transfer{To: address(9), Amount: 1, Nonce: 5})
		copies := 0
		for e, err := range c.At[4].Store.Scan([]byte(c.name), []byte(c.name+"\xff")) {
			c.NoError(err)
			copies += bytes.Count(e.Value, c.payment(5, 0, 1))
		}
		c.Equal(1, copies, "only one validator proposes it")

		c.Crash(0, 1, 2, 3)
		c.Start(1, 2, 3)
		c.send(4, 5, coin.Transfer{To: address(9), Amount: 1, Nonce: 6})
		tip := c.Tip(4)
		c.Reach(tip.BlockNo, 1)
		b, err := c.Node(1).Chain().BlockAt(c.Ctx, tip.BlockNo)
		c.NoError(err)
		c.Equal(tip, b.Header.Tip())
		c.LessOrEqual(tip.Point.Slot, c.Genesis.SlotAt(env.Now(c.Ctx).Add(time.Second/2)))
		c.EqualValues(7, nodetest.Query(c, c.Node(1).Selection).State.Account(address(9)).Balance)
		status := c.Status(1)
		c.Positive(status.Epoch)
		c.Unblamed(1, 2, 3, 4)
		_, err = c.lightClient(light.Config{Source: c.Node(1)}).Verify(c.Ctx, tip.BlockNo)
		c.NoError(err)
	})
}

func TestDeriveLeavesOutBadTransactions(t *testing.T) {
	simulate(t, "mysticeti", func(c *cluster) {
		var tree *node.Tree
		c.BeforeStart = func(_ int, cfg *config) {
			run := cfg.Engine.Run
			cfg.Engine.Run = func(ctx context.Context, t *node.Tree) error { tree = t; return run(ctx, t) }
		}
		c.Start(4)
		c.Sleep(time.Second)
		first, second, forged := c.payment(5, 0, 1), c.payment(5, 1, 1), c.payment(3, 0, 1)
		forged[len(forged)-1] ^= 1
		derive := func(txs ...[]byte) chain.Block {
			b, err := tree.Derive(c.Ctx, 1, txs)
			c.NoError(err)
			return b
		}
		want := derive(first, second)
		c.True(bytes.Contains(want.Body, second))
		got := derive(nil, second, []byte("junk"), first, first, c.payment(5, 0, 2), forged, c.payment(2, 0, 1e9), make([]byte, 1<<20), second)
		c.Equal(want.Bytes(), got.Bytes())
		_, err := tree.Derive(c.Ctx, 0, nil)
		c.ErrorIs(err, node.ErrNotNext)
	})
}

// batchRecorder notes the sizes of the batches that it verifies.
type batchRecorder struct {
	coin.Ledger
	sizes *[]int
}

func (l batchRecorder) VerifyBatch(raws [][]byte) {
	*l.sizes = append(*l.sizes, len(raws))
	l.Ledger.VerifyBatch(raws)
}

func TestDeriveVerifiesUnknownTransactionsTogether(t *testing.T) {
	simulate(t, "mysticeti", func(c *cluster) {
		var tree *node.Tree
		var sizes []int
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) {
			cfg.Ledger = batchRecorder{cfg.Ledger.(coin.Ledger), &sizes}
		}
		c.BeforeStart = func(_ int, cfg *config) {
			run := cfg.Engine.Run
			cfg.Engine.Run = func(ctx context.Context, t *node.Tree) error { tree = t; return run(ctx, t) }
		}
		c.Start(4)
		c.Sleep(time.Second)
		pending, repeated, oversize := c.payment(5, 0, 1), c.payment(5, 1, 1), make([]byte, 1<<20)
		c.NoError(c.Node(4).Pool().Offer(c.Ctx, pending))
		txs := [][]byte{pending, repeated, repeated, oversize}
		for nonce := uint64(2); len(txs) < 260; nonce++ {
			txs = append(txs, c.payment(5, nonce, 1))
		}
		b, err := tree.Derive(c.Ctx, 1, txs)
		c.NoError(err)
		c.Equal([]int{256 - 3, 4}, sizes)
		c.True(bytes.Contains(b.Body, txs[len(txs)-1]))
	})
}
