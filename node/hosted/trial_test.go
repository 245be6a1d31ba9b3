package hosted_test

import (
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// carrier is a new node that meets a trial first, and then the live validators.
const carrier = 5

// beginTrial restores some validators on new machines that only the carrier knows, and returns those.
func (c *cluster) beginTrial(backup []byte, keys ...int) (trial []int) {
	for _, k := range keys {
		trial = append(trial, len(c.At))
		c.Add().Key = key(k)
	}
	for _, i := range append(slices.Clone(trial), carrier) {
		c.At[i].Dial = trial
	}
	c.beginEra(backup, 1, trial...)
	c.Start(carrier)
	c.Await(carrier, "the trial", func(tx *stm.Tx, n *replica) bool { return len(n.Peers(tx)) == len(trial) })
	return trial
}

// endTrial stops a trial, and has the carrier dial the live validators.
func (c *cluster) endTrial(trial []int) {
	c.Crash(append(trial, carrier)...)
	c.At[carrier].Dial = []int{0, 1, 2, 3}
	c.Start(carrier)
}

func (c *cluster) awaitPeer(i int, peer p2p.PeerID) {
	c.Await(i, string(peer), func(tx *stm.Tx, n *replica) bool { return slices.Contains(n.Peers(tx), peer) })
}

func TestClaimOfATrialStopsNoValidatorBeyondItsCheckpoint(t *testing.T) {
	simulate(t, finalShapes, func(c *cluster) {
		c.endTrial(c.beginTrial(c.oldBackup(0, 1, 2, 3), 0))
		c.goOn(0, 1, 2, 3, carrier)
		if c.name != "raft" { // there the carrier has adopted the trial's era
			c.awaitPeer(carrier, "n0")
			c.awaitPeer(0, "n5")
		}
	})
}

// outrun lets a trial get ahead of validator 3, which is no part of it. That validator then meets the carrier first.
func (c *cluster) outrun(beforeMeeting func()) {
	backup := c.oldBackup(0, 1, 2, 3)
	goal := c.Height(3) + 2
	c.Crash(0, 1, 2, 3)
	trial := c.beginTrial(backup, 0, 1, 2)
	c.Await(carrier, "finality", func(tx *stm.Tx, n *replica) bool { return n.Finalized(tx).BlockNo >= goal })
	beforeMeeting()
	c.endTrial(trial)
	c.Start(3)
	c.Sleep(5 * time.Second)
	c.Start(0, 1, 2)
	c.goOn(0, 1, 2, 3)
	c.Zero(c.Status(3).Era)
}

func TestFollowerOfATrialStaysAwayFromTheLiveValidators(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "mysticeti tendermint raft gasper grandpa-babe bullshark", func(c *cluster) { c.outrun(func() {}) })
}

// Without its record of the era, the carrier refuses nobody, like one of v0.4.0.
func TestDecisionOfATrialStopsNoValidatorBeyondItsCheckpoint(t *testing.T) {
	simulate(t, bft+" gasper grandpa-babe", func(c *cluster) {
		c.outrun(func() {
			b := new(store.Batch)
			b.Delete([]byte("host_era"))
			ticket, err := c.At[carrier].Store.Apply(c.Ctx, b, store.Durable)
			c.NoError(err)
			c.NoError(ticket.Wait(c.Ctx))
		})
		c.ErrorContains(c.At[3].Warned(), "is of era 1, and of another history")
	})
}

// Each of these stores could follow the chain into the era, in which the restored one has voted.
func TestClaimOfARestoreStopsTheStoresThatCanFollowIt(t *testing.T) {
	simulate(t, "tendermint raft", func(c *cluster) {
		c.slots(time.Second, 1000)
		c.Start(0, 1, 2, 3)
		c.goOn(3)
		c.Crash(3)
		behind := c.At[3].Disk
		c.goOn(0)
		backup := c.Checkpoint(0)
		c.Crash(0, 1, 2)
		c.beginEra(backup, 1, 0, 1, 2, 3)
		c.goOn(0, 1, 2, 3)
		c.Crash(3)
		replaced := c.At[3].Disk
		cfg := recovery.Config{Genesis: c.Genesis, Key: key(3), Stopped: env.Now(c.Ctx)}
		c.Sleep(20 * time.Second)
		c.NoError(c.Rejoin(3, c.Checkpoint(0), cfg))
		c.Start(3)
		c.goOn(3)
		c.Crash(3)
		c.Wipe(3)
		for _, c.At[3].Disk = range []*simdisk.Disk{c.At[3].Disk, behind, replaced} {
			c.Start(3)
			c.ErrorIs(c.Ended(3), node.ErrStoreLost)
			c.Crash(3)
		}
	})
}

// restoreWithoutAnEra is beginEra as v0.8.0 ran it for a log, whose origin then had era 0.
func (c *cluster) restoreWithoutAnEra(backup []byte, who ...int) {
	c.BeforeStart = func(_ int, cfg *config) {
		begun, err := origin.LoadOwn(cfg.Store)
		c.NoError(err)
		begun.Era = 0
		c.NoError(begun.Save(c.Ctx, cfg.Store))
	}
	c.beginEra(backup, 1, who...)
	c.BeforeStart = nil
}

// Node 3 has seen later elections.
func TestLogWithoutAnEraRefusesConflictingBlocks(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "zab raft kraft", func(c *cluster) {
		backup := c.oldBackup(0, 1, 2, 3)
		for range 3 {
			c.Crash(0, 1, 2, 3)
			c.Start(0, 1, 2, 3)
			c.goOn(0, 1, 2, 3)
		}
		c.Crash(0, 1, 2, 3)
		c.restoreWithoutAnEra(backup, 0, 1, 2)
		c.goOn(0, 1, 2)
		c.Start(3)
		c.Sleep(10 * time.Second)
		c.goOn(0, 1, 2)
		c.awaitWrongEra(3, true)
	})
}

func TestLogWithoutAnEraTakesTheBlocksOfSurvivors(t *testing.T) {
	simulate(t, "raft zab kraft", func(c *cluster) {
		backup := c.oldBackup(0, 1, 2, 3)
		c.Crash(2, 3)
		c.restoreWithoutAnEra(backup, 2, 3)
		c.goOn(0, 1, 2, 3)
	})
}

// Both histories finalize a block that was undecided in the checkpoint, so the old store can still enter the era.
// It does so through the carrier, which has never met the restored store.
func TestStoreThatHasIgnoredAClaimStopsOnEnteringItsEra(t *testing.T) {
	simulate(t, "jolteon mysticeti", func(c *cluster) {
		c.slots(time.Second, 1000)
		c.Start(0, 1, 2, 3)
		c.goOn(0, 1, 2, 3)
		c.Sleep(100 * time.Millisecond) // the checkpoint must hold the block that has just become final
		backup, origin := c.Checkpoint(0), c.Height(0)
		c.Reach(origin+1, 3)
		c.Stop(3) // a power loss could take that block
		c.Crash(0, 1, 2, 3)
		old := c.At[3].Disk
		c.beginEra(backup, 1, 0, 1, 2, 3)
		c.goOn(0, 1, 2, 3)
		c.Crash(3)
		c.Start(carrier)
		c.goOn(carrier)
		c.Stop(carrier)

		c.At[3].Disk = old
		c.Start(3)
		c.Sleep(3 * time.Second)
		c.ErrorContains(c.At[3].Warned(node.Mismatched), "from a restore of another history")
		c.Crash(0, 1, 2)
		c.Start(carrier)
		c.ErrorIs(c.Ended(3), node.ErrStoreLost)
	})
}
