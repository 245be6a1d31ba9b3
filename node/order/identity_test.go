package order_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestConsensusMismatchIsReportedAtBothEnds(t *testing.T) {
	names := []string{"leaderschedule", "raft", "tendermint"}
	orders := []agreeing{roundRobin, order.Raft, order.Tendermint}
	simulate(t, 3, roundRobin, func(c *cluster) {
		c.configure = func(i int, cfg *core.Config) {
			var err error
			cfg.Order, err = orders[i](order.Config{Genesis: cfg.Genesis, Key: cfg.Key, Store: cfg.Store})
			c.NoError(err)
		}
		c.start(c.all()...)
		c.sleep(3 * time.Second)
		for i := range names {
			for _, j := range c.except(i) {
				want := &handshake.RefusedError{Peer: nameOf(j), Field: handshake.FieldConsensus, Ours: names[i], Theirs: names[j]}
				c.ErrorContains(c.warned(i, node.Mismatched), want.Error())
			}
			c.Empty(query(c, c.node(i).Peers))
			c.Empty(query(c, c.node(i).Violations))
		}
	})
}

// A member that is behind and one with an emptied store would be a majority without the last blocks.
func TestLostStoreCannotDecideAgain(t *testing.T) {
	simulate(t, 3, order.Raft, func(c *cluster) {
		c.start(0, 1, 2)
		c.converge(15*time.Second, 2, 0, 1, 2)
		c.crash(2)
		c.converge(15*time.Second, 6, 0, 1)
		c.crash(0, 1)
		original := c.stores[1]
		c.stores[1] = store.NewMemory()
		c.start(1, 2)
		c.ends(1, node.ErrStoreLost)
		c.Less(int(c.height(2)), 4)

		c.crash(1)
		c.stores[1] = original
		c.start(0, 1)
		c.converge(30*time.Second, 8, 0, 1, 2)
	})
}

func TestRenewedStoreReplacesTheOldOne(t *testing.T) {
	for _, name := range []string{"raft", "tendermint"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 4, protocols[name], func(c *cluster) {
				c.start(c.all()...)
				c.converge(15*time.Second, 2, c.all()...)
				for generation := range uint64(2) {
					c.crash(3)
					original := c.stores[3].Reopen()
					c.stores[3] = store.NewMemory()
					c.start(3)
					c.ends(3, node.ErrStoreLost)
					c.converge(20*time.Second, c.height(0)+2, 0, 1, 2)

					c.crash(3)
					c.stores[3] = original
					c.NoError(node.RenewStore(c.ctx, original, generation+1))
					c.start(3)
					c.converge(30*time.Second, c.height(0)+2, c.all()...)
				}
				c.crash(3)
				c.stores[3] = c.stores[3].Reopen()
				c.NoError(node.RenewStore(c.ctx, c.stores[3], 2)) // not higher than the last
				c.start(3)
				c.ends(3, node.ErrStoreLost)
			})
		})
	}
}

// Node 2 first meets node 1 while that runs on an empty store by mistake.
func TestOriginalStoreOutranksAMistakenOne(t *testing.T) {
	simulate(t, 3, order.Raft, func(c *cluster) {
		c.start(0, 1)
		c.sleep(500 * time.Millisecond)
		c.crash(0, 1)
		original := c.stores[1]
		c.stores[1] = store.NewMemory()
		c.start(1, 2)
		c.await(time.Second, "they meet", func(tx *stm.Tx) bool {
			n := c.nodes[2].Get(tx)
			return n != nil && len(n.Peers(tx)) == 1
		})
		c.crash(1)
		c.stores[1] = original
		c.start(0, 1)
		c.converge(30*time.Second, 2, 0, 1, 2)
	})
}
