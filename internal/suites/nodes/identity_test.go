package nodes

import (
	"testing"
	"time"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/stm"
)

func TestConsensusMismatchIsReportedAtBothEnds(t *testing.T) {
	names := []string{"leaderschedule", "raft", "tendermint"}
	engines := []agreeing{roundRobin, raftEngine, tendermintEngine}
	simulate(t, 3, roundRobin, func(c *cluster) {
		c.BeforeStart = func(i int, cfg *core.Config) {
			var err error
			cfg.Engine, err = engines[i](hosted.Config{Genesis: cfg.Genesis, Key: c.At[i].Key, Store: cfg.Store})
			c.NoError(err)
		}
		c.Start(c.All()...)
		c.Sleep(3 * time.Second)
		for i := range names {
			for _, j := range c.Except(i) {
				want := &handshake.RefusedError{Peer: nameOf(j), Field: handshake.FieldConsensus, Ours: names[i], Theirs: names[j]}
				c.ErrorContains(c.At[i].Warned(node.Mismatched), want.Error())
			}
			c.Empty(nodetest.Query(c, c.Node(i).Peers))
			c.Unblamed(i)
		}
	})
}

// A member that is behind and one with an emptied store would be a majority without the last blocks.
func TestLostStoreCannotDecideAgain(t *testing.T) {
	simulate(t, 3, raftEngine, func(c *cluster) {
		c.Start(0, 1, 2)
		c.converge(15*time.Second, 2, 0, 1, 2)
		c.Crash(2)
		c.converge(15*time.Second, 6, 0, 1)
		c.Crash(0, 1)
		original := c.At[1].Memory
		c.Wipe(1)
		c.Start(1, 2)
		c.ErrorIs(c.Ended(1), node.ErrStoreLost)
		c.Less(int(c.Height(2)), 4)

		c.Crash(1)
		c.At[1].Memory = original
		c.Start(0, 1)
		c.converge(30*time.Second, 8, 0, 1, 2)
	})
}

func TestRenewedStoreReplacesTheOldOne(t *testing.T) {
	for _, name := range []string{"raft", "tendermint"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 4, protocols[name], func(c *cluster) {
				c.Start(c.All()...)
				c.converge(15*time.Second, 2, c.All()...)
				for generation := range uint64(2) {
					c.Crash(3)
					original := c.At[3].Memory.Reopen()
					c.Wipe(3)
					c.Start(3)
					c.ErrorIs(c.Ended(3), node.ErrStoreLost)
					c.converge(20*time.Second, c.Height(0)+2, 0, 1, 2)

					c.Crash(3)
					c.At[3].Memory = original
					c.NoError(node.RenewStore(c.Ctx, original, generation+1))
					c.Start(3)
					c.converge(30*time.Second, c.Height(0)+2, c.All()...)
				}
				c.Crash(3)
				c.At[3].Memory = c.At[3].Memory.Reopen()
				c.NoError(node.RenewStore(c.Ctx, c.At[3].Memory, 2)) // not higher than the last
				c.Start(3)
				c.ErrorIs(c.Ended(3), node.ErrStoreLost)
			})
		})
	}
}

// Node 2 first meets node 1 while that runs on an empty store by mistake.
func TestOriginalStoreOutranksAMistakenOne(t *testing.T) {
	simulate(t, 3, raftEngine, func(c *cluster) {
		c.Start(0, 1)
		c.Sleep(500 * time.Millisecond)
		c.Crash(0, 1)
		original := c.At[1].Memory
		c.Wipe(1)
		c.Start(1, 2)
		c.Within(time.Second, "they meet", func(tx *stm.Tx) bool {
			n := c.Running(tx, 2)
			return n != nil && len(n.Peers(tx)) == 1
		})
		c.Crash(1)
		c.At[1].Memory = original
		c.Start(0, 1)
		c.converge(30*time.Second, 2, 0, 1, 2)
	})
}
