package relay_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// shop is a ledger without nonces. It takes any word, any number of times, after a block with "open".
type shop struct{}

func (shop) Parse(raw []byte) (string, error)             { return string(raw), nil }
func (shop) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (shop) Apply(open bool, b chain.Block) (bool, error) {
	return open || bytes.Contains(b.Body, []byte("open")), nil
}

func (shop) Check(open bool, _ string) (bool, error) {
	if !open {
		return false, errors.New("the shop is closed")
	}
	return true, nil
}

// openShop runs a node for less than the time after which a peer repeats a transaction.
func openShop(ctx context.Context, s *registry.Scope, net *simnet.Net, name p2p.PeerID, open bool) (*chainsel.Chain[bool], *mempool.Pool[bool, string]) {
	c := must(chainsel.Open(ctx, s, chainsel.Config[bool]{K: 4, Initial: open, Ledger: shop{}, Store: store.NewMemory()}))
	pool := must(mempool.Open(ctx, s, mempool.Config[bool, string]{
		Ledger: shop{}, Store: store.NewMemory(), Selection: c.Selected, Block: c.Block, K: c.K(), Limits: mempool.Limits{HistoryMax: 4},
	}))
	network := must(net.Join(ctx, name, simnet.NodeConfig{}))
	s.Go("mesh", func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, 8*time.Second)
		defer cancel()
		_ = mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{"a"}, Sessions: []mesh.Session{relay.Transactions(pool)}})
		return nil
	})
	return c, pool
}

// jump adds blocks, the newest first, so that the chain selects them all at once.
func jump(ctx context.Context, c *chainsel.Chain[bool], bodies []string) chain.Tip {
	tip := must(stm.Query(ctx, c.Tip))
	var blocks []chain.Block
	for _, body := range bodies {
		fields := chain.Fields{
			Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
			BodyHash: chain.HashOf([]byte(body)), BodySize: uint32(len(body)),
		}
		b := chain.Block{Header: chain.NewHeader(fields, nil), Body: []byte(body)}
		blocks = append(blocks, b)
		tip = b.Header.Tip()
	}
	for _, b := range slices.Backward(blocks) {
		must(must(c.AddBlock(ctx, b)).Wait(ctx))
	}
	return tip
}

func TestRefusedTransactionDoesNotReturnAfterItsBlock(t *testing.T) {
	for _, c := range []struct {
		name    string
		jumps   []string // of blocks, which commas separate
		pending int
	}{
		{"no block has it", []string{"open a"}, 1},
		{"the pool remembers it", []string{"open,pay"}, 0},
		{"the pool has no room for it", []string{"open,pay,a b c d"}, 0},
		{"the pool skips its block", []string{"open,pay,,,,,,,,,,"}, 0},
		{"the pool forgets it between two retries", []string{"", "open pay", "a b c", "d e f"}, 0},
	} {
		pending := -1
		report := sim.Run(1, func(ctx context.Context) error {
			net := simnet.New(simnet.Config{Latency: time.Millisecond})
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				_, ahead := openShop(ctx, s, net, "a", true)
				must(ahead.Submit(ctx, []byte("pay")))
				behind, pool := openShop(ctx, s, net, "b", false)
				assert.NoError(t, env.Sleep(ctx, 3*time.Second))
				for _, blocks := range c.jumps {
					tip := jump(ctx, behind, strings.Split(blocks, ","))
					assert.NoError(t, env.Sleep(ctx, time.Millisecond))
					assert.Equal(t, tip, must(stm.Query(ctx, pool.Lagging().Snapshot)).Tip, c.name)
				}
				assert.NoError(t, env.Sleep(ctx, 2*time.Second))
				pending = must(stm.Query(ctx, pool.Snapshot)).Len
				return nil
			})
		})
		assert.NoError(t, report.Err, c.name)
		assert.Equal(t, c.pending, pending, c.name)
	}
}
