package order_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// roundRobin is the absence of an order.
func roundRobin(order.Config) (node.Order, error) { return nil, nil }

var protocols = map[string]agreeing{"leaders": roundRobin, "tendermint": order.Tendermint, "raft": order.Raft}

// cluster is a network whose nodes are started and crashed one by one.
type cluster struct {
	*network
	*require.Assertions
	ctx       context.Context
	machines  []*simnode.Node
	warnings  [][]node.PeerEvent // by node
	configure func(i int, c *core.Config)
}

// aborting fails a test from inside a simulation, which must not be left by runtime.Goexit.
type aborting struct{ *testing.T }

func (aborting) FailNow() { panic("assertion failed") }

func simulate(t *testing.T, n int, agree agreeing, body func(c *cluster)) {
	t.Helper()
	for seed := range uint64(long.N(1, 5)) {
		r := sim.Run(seed, func(ctx context.Context) error {
			w, err := newNetwork(ctx, n, agree)
			if err != nil {
				return err
			}
			c := &cluster{network: w, Assertions: require.New(aborting{t}), ctx: ctx, warnings: make([][]node.PeerEvent, n)}
			w.tune = c.complete
			for i := range n {
				c.machines = append(c.machines, simnode.New(ctx, string(nameOf(i)), simnode.Clock{}))
			}
			defer c.crash(c.all()...)
			body(c)
			return nil
		}, sim.StepsMax(20_000_000))
		require.NoError(t, r.Err, "seed %d", seed)
	}
}

func (c *cluster) complete(i int, cfg *core.Config) {
	cfg.Key, cfg.Mempool = keyOf(i), mempool.Limits{CountMax: 1024, HistoryMax: 1024}
	cfg.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
		if e.Level() >= slog.LevelWarn {
			c.warnings[i] = append(c.warnings[i], e)
		}
	}
	if c.configure != nil {
		c.configure(i, cfg)
	}
}

func (c *cluster) all() (who []int) {
	for i := range c.nodes {
		who = append(who, i)
	}
	return who
}

func (c *cluster) except(i int) []int { return slices.Delete(c.all(), i, i+1) }

func (c *cluster) start(who ...int) {
	for _, i := range who {
		c.NoError(c.machines[i].Start(c.ctx, func(ctx context.Context) error { return c.live(ctx, i) }))
	}
}

func (c *cluster) crash(who ...int) {
	for _, i := range who {
		c.NoError(c.machines[i].Crash(c.ctx))
		_ = c.net.Drop(c.ctx, nameOf(i)) // fails if it has left already
		c.NoError(stm.Do(c.ctx, func(tx *stm.Tx) error { c.nodes[i].Set(tx, nil); return nil }))
	}
}

func query[T any](c *cluster, f func(*stm.Tx) T) T {
	v, err := stm.Query(c.ctx, f)
	c.NoError(err)
	return v
}

func (c *cluster) node(i int) *core.Node      { return c.nodes[i].Load(c.ctx) }
func (c *cluster) height(i int) chain.BlockNo { return query(c, c.node(i).Tip).BlockNo }
func (c *cluster) sleep(d time.Duration)      { c.NoError(env.Sleep(c.ctx, d)) }

// await waits for a condition, for limit of virtual time at most.
func (c *cluster) await(limit time.Duration, what string, holds func(tx *stm.Tx) bool) {
	ctx, cancel := env.WithTimeout(c.ctx, limit)
	defer cancel()
	c.NoError(stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(holds(tx)); return nil }), what)
}

// converge waits until these nodes have the same block of that number.
func (c *cluster) converge(limit time.Duration, number chain.BlockNo, who ...int) {
	c.await(limit, "the nodes converge", func(tx *stm.Tx) bool {
		var hashes []chain.Hash
		for _, i := range who {
			n := c.nodes[i].Get(tx)
			if n == nil || n.Tip(tx).BlockNo < number {
				return false
			}
			f := n.Selection(tx).Fragment
			hashes = append(hashes, f.At(max(0, int(number)-int(f.Anchor().BlockNo)-1)).Hash())
		}
		return len(slices.Compact(hashes)) == 1
	})
}

// ends waits until node i has ended with that error.
func (c *cluster) ends(i int, want error) {
	c.await(time.Minute, "the node ends", func(tx *stm.Tx) bool { return errors.Is(c.machines[i].Err(tx), want) })
}

// submit hands node at a transfer of an account.
func (c *cluster) submit(at, account int, nonce, amount uint64) chain.Hash {
	x := coin.Sign(keyOf(account), c.core.Genesis.Hash(), coin.Transfer{To: coin.AddressOf(keyOf(99).Public()), Nonce: nonce, Amount: amount, Fee: 1})
	id, err := c.node(at).Pool().Submit(c.ctx, x.Bytes())
	c.NoError(err)
	return id
}

// becomes waits until a transaction has that stage at node i.
func (c *cluster) becomes(limit time.Duration, i int, id chain.Hash, stage mempool.Stage) {
	c.await(limit, "the transaction is "+stage.String(), func(tx *stm.Tx) bool {
		n := c.nodes[i].Get(tx)
		return n != nil && n.Pool().Status(tx, id).Stage == stage
	})
}

// warned returns the errors of node i's warnings of a kind.
func (c *cluster) warned(i int, kind node.PeerEventKind) (err error) {
	for _, e := range c.warnings[i] {
		if e.Kind == kind {
			err = errors.Join(err, e.Err)
		}
	}
	return err
}
