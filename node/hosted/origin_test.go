package hosted_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const finalShapes = "tendermint raft mysticeti gasper grandpa-babe"

// beginEra restores machines that are down from a backup, and starts them.
func (c *cluster) beginEra(backup []byte, era uint64, who ...int) {
	p := protocol(c.name)
	if isGadget(c.name) {
		p = grandpa.Protocol()
	}
	for _, i := range who {
		cfg := recovery.Config{Genesis: c.Genesis, Key: c.At[i].Key, Protocol: p, Stopped: env.Now(c.Ctx), Unsafe: true, Era: era}
		c.NoError(c.Rejoin(i, backup, cfg))
	}
	c.Start(who...)
	c.Reach(0, who...)
}

// goOn waits until the nodes have finalized two blocks that node 0 lacks now.
func (c *cluster) goOn(who ...int) {
	c.Reach(0, 0)
	goal := c.Height(0) + 2
	for _, i := range who {
		c.Await(i, "finality", func(tx *stm.Tx, n *replica) bool { return n.Finalized(tx).BlockNo >= goal })
	}
}

// oldBackup starts nodes, and returns a backup that all of them have passed.
func (c *cluster) oldBackup(who ...int) []byte {
	c.slots(time.Second, 1000)
	c.Start(who...)
	c.goOn(who...)
	backup := c.Checkpoint(0)
	c.goOn(who...)
	return backup
}

func (c *cluster) awaitWrongEra(i int, want bool) (found health.Condition) {
	c.Await(i, "wrong_era to begin or end", func(tx *stm.Tx, n *replica) bool {
		found, _ = n.Health().Get(tx, health.WrongEra)
		return found.Warning == want
	})
	return found
}

func TestNodesThatMissARestoreStayApartAndSayWhy(t *testing.T) {
	simulate(t, finalShapes+" jolteon bullshark"+more, func(c *cluster) {
		backup := c.oldBackup(0, 1, 2, 3, 4)
		c.Crash(0, 1)
		c.beginEra(backup, 7, 0, 1)
		c.Contains(c.awaitWrongEra(0, true).Cause, "in era 7, and a peer is of era 0")
		for i := 2; i <= 4; i++ {
			c.Contains(c.awaitWrongEra(i, true).Cause, "in era 0, and a peer is of era 7")
		}
		c.Crash(2, 3)
		c.beginEra(backup, 7, 2, 3)
		c.goOn(0, 1, 2, 3)
		c.awaitWrongEra(0, false) // node 4 is a stranger to it
		c.Empty(nodetest.Query(c, c.Node(4).Peers))
		c.Unblamed(0, 1, 2, 3, 4)
	})
}

func TestTrialRestoreLeavesTheValidatorItsSeat(t *testing.T) {
	simulate(t, finalShapes, func(c *cluster) {
		backup := c.oldBackup(0, 1, 2, 3)
		c.At[4].Key = key(0)
		c.beginEra(backup, 1, 4)
		c.Sleep(3 * time.Second)
		c.Crash(4, 0)
		c.Start(0)
		c.goOn(0, 1, 2, 3)
		c.ErrorContains(c.At[1].Warned(node.Mismatched), "of era 1")
	})
}

func TestDifferentCheckpointsAreNamed(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		older := c.oldBackup(0, 1, 2, 3)
		newer := c.Checkpoint(0)
		c.Crash(0, 1, 2, 3)
		c.beginEra(older, 1, 0, 1)
		c.beginEra(newer, 1, 2, 3)
		for i := range validators {
			c.Regexp("checkpoint of block .* checkpoint of block", c.awaitWrongEra(i, true).Cause)
		}
		c.Unblamed(0, 1, 2, 3)
	})
}

// Node 3 has no block to compare with those of node 4.
func TestRestoredNodeCatchesUpFromAFollower(t *testing.T) {
	simulate(t, "raft tendermint", func(c *cluster) {
		backup := c.oldBackup(0, 1, 2, 3)
		c.Crash(0, 1, 2, 3)
		c.beginEra(backup, 1, 0, 1, 2)
		c.Start(4)
		c.goOn(4)
		c.Crash(0, 1, 2, 4)
		c.Start(4)
		c.beginEra(backup, 1, 3)
		c.Await(3, "a peer", func(tx *stm.Tx, n *replica) bool { return len(n.Peers(tx)) == 1 })
	})
}

// Nodes 0 and 1 adopt the mistyped era of node 2. Node 3 has missed the restore.
func TestLogThatAdoptsAnEraStillRefusesLostBlocks(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		backup := c.oldBackup(0, 1, 2, 3)
		c.Crash(0, 1, 2, 3)
		c.beginEra(backup, 9, 0, 1)
		c.beginEra(backup, 90, 2)
		c.goOn(0, 1, 2)
		c.Crash(1, 2)
		c.Start(1, 2, 3)
		c.goOn(0, 1, 2)
		c.Empty(nodetest.Query(c, c.Node(3).Peers))
	})
}

// A restore by v0.4.0 or earlier has stored an era, but no origin. Node 4 has missed it.
func TestRestoreWithoutAStoredOriginKeepsOutALostHistory(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "tendermint", func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *config) {
			b := new(store.Batch)
			b.Delete([]byte("node/origin"))
			ticket, err := cfg.Store.Apply(c.Ctx, b, store.Durable)
			c.NoError(err)
			c.NoError(ticket.Wait(c.Ctx))
		}
		backup := c.oldBackup(0, 1, 2, 3, 4)
		c.Crash(0, 1, 2, 3)
		c.beginEra(backup, 1, 1)
		c.Await(1, "a lost decision", func(tx *stm.Tx, n *replica) bool { return len(n.Violations(tx)) > 0 })
		c.ErrorIs(nodetest.Query(c, c.Node(1).Violations)[0], p2p.ErrUnproven)
		c.Stop(4)
		c.beginEra(backup, 1, 0, 2, 3)
		c.goOn(0, 1, 2, 3)
		c.Start(4)
		c.goOn(0, 1, 2, 3)
		c.Equal([]p2p.PeerID{"n1", "n2", "n3"}, nodetest.Query(c, c.Node(0).Peers))
		c.ErrorContains(c.At[0].Warned(node.Mismatched), "this node is in era 1, and a peer is of era 0")
	})
}
