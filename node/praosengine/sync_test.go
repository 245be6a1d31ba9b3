package praosengine_test

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// Validator 2 forks at the genesis and gives itself most of the stake there. Its chain starts
// sparser, ends longer, and reaches the new nodes first. Node 4 runs without the Genesis rule.
func TestNewNodeResistsALongRangeFork(t *testing.T) {
	simulate(t, 8, 50, func(c *cluster) {
		c.changes[2] = func(cfg *config) { cfg.K = 1000 }
		c.start(0)
		c.start(1, 0)
		c.start(2)
		c.pass(1)
		c.bond(2, 2, 9000)
		c.pass(60)
		c.Crash(1)
		for c.height(2) < c.height(0)+8 {
			c.pass(10)
		}
		c.changes[4] = func(cfg *config) { cfg.Engine.Forks.Limit = nil }
		c.Part(0)
		c.start(3, 0, 2)
		c.start(4, 0, 2)
		c.pass(3)
		c.Equal(c.k, c.height(3), "nothing is final yet")
		c.Heal()
		c.pass(5)
		c.agree(0, 3)
		c.agree(2, 4)
		c.Greater(c.height(4), c.height(3))
	})
}

func TestSilentPeerDelaysSyncOnlyForThePatience(t *testing.T) {
	simulate(t, 5, 100, func(c *cluster) {
		c.startValidators()
		c.pass(40)
		c.engines[3].Patience = 3 * time.Second
		followed := c.watchCandidates(3)
		c.start(3, 0, 1)
		for followed() < 2 {
			c.Sleep(time.Millisecond)
		}
		c.NoError(c.Net.Clog(c.Ctx, peer(1), peer(3)))
		c.pass(2)
		c.Equal(c.k, c.height(3))
		c.pass(3)
		c.agree(0, 3)
	})
}

// Node 4 dials validator 0, and validator 2, which never runs.
func TestAbsentPeerIsAwaitedUnlessAMajorityHasBuiltOnARecentFinalBlock(t *testing.T) {
	for name, x := range map[string]struct {
		second int // the machine that runs beside validator 0
		slots  int // the age of the genesis, which is the final block of node 4
		waits  bool
	}{
		"a majority":                 {1, 80, false},
		"a minority":                 {3, 80, true},
		"a majority of an old block": {1, 130, true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 5, 100, func(c *cluster) {
				c.start(0, x.second)
				c.start(x.second, 0)
				c.pass(x.slots)
				c.Greater(c.height(0), 2*c.k)
				c.start(4, 0, 2)
				c.pass(3)
				c.Equal(x.waits, c.height(4) == c.k, "the height is %d", c.height(4))
				c.pass(10)
				c.agree(0, 4)
			})
		})
	}
}

// Validator 2 is cut off, and makes more than k blocks on top of blocks by all validators. Node 3 then
// starts, and reaches validator 0 three seconds later than validator 2.
func TestMajorityBeforeAForkDoesNotVouchForTheFork(t *testing.T) {
	for name, restarts := range map[string]bool{"a restarted node": true, "a new node": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 5, 100, func(c *cluster) {
				c.startValidators()
				if restarts {
					c.start(3, 0, 2)
				}
				c.pass(25)
				if restarts {
					c.Crash(3)
				}
				fork := c.height(2)
				c.Part(0, 1)
				for c.height(2) <= fork+c.k+1 {
					c.pass(1)
				}
				c.Greater(c.height(0), c.height(2))
				c.start(3, 0, 2)
				c.pass(3)
				c.Less(c.height(3), fork+c.k, "a block on which only the minority has built is final")
				c.Heal()
				c.pass(12)
				c.Equal(c.Tip(0).String(), c.Tip(3).String())
			})
		})
	}
}

// watchCandidates returns a function that counts the peers whose chains a node follows.
func (c *cluster) watchCandidates(i int) func() int {
	var tree *node.Tree
	c.changes[i] = func(cfg *config) {
		run := cfg.Engine.Run
		cfg.Engine.Run = func(ctx context.Context, t *node.Tree) error { tree = t; return run(ctx, t) }
	}
	return func() int {
		if tree == nil {
			return 0
		}
		return len(nodetest.Query(c, tree.Candidates))
	}
}

func TestNetworkResumesAfterALongOutage(t *testing.T) {
	simulate(t, 5, 100, func(c *cluster) {
		c.startValidators()
		c.pass(25)
		before := c.height(0)
		c.Crash(0, 1, 2)
		c.pass(1000)
		c.start(0)
		c.pass(25)
		c.LessOrEqual(c.height(0), before, "alone, it must not make blocks final")
		c.ErrorContains(c.warned(0), "0 are followed")
		c.start(1, 0)
		c.start(2, 0, 1)
		c.pass(30)
		c.Greater(c.height(0), before+c.k)
		c.agree(0, 1, 2)
	})
}

func TestStateSyncFromPrunedPeers(t *testing.T) {
	simulate(t, 15, 30, func(c *cluster) {
		for i := range machines {
			c.changes[i] = func(cfg *config) { cfg.Retain = 20 }
		}
		c.startValidators()
		c.pass(100)
		c.Greater(nodetest.Query(c, c.Node(0).Chain().Base).BlockNo, chain.BlockNo(1))
		c.At[3].Join, c.At[4].Join = true, true
		c.engines[4].JoinStake.Validators = []ledger.Validator{{Key: key(9).Public(), Weight: 1}}
		c.start(3, 0)
		c.start(4, 0)
		c.pass(5)
		c.agree(0, 3)
		c.ErrorIs(c.Ended(4), praos.ErrUnvouched)
		c.Crash(2, 3, 4)
		c.pass(5)
		c.start(2, 0)
		c.start(3, 0)
		c.pass(20)
		c.agree(0, 1, 2, 3)
	})
}

// Each validator makes a chain of its own from the genesis. Their tips are stale when they meet.
func TestValidatorsThatStartApartUnite(t *testing.T) {
	simulate(t, 4, 400, func(c *cluster) {
		for i := range validators {
			c.start(i)
		}
		c.pass(26)
		c.Positive(min(c.height(0), c.height(1), c.height(2)))
		c.Crash(0, 1, 2)
		c.pass(1000)
		c.startValidators()
		c.pass(12)
		c.Greater(c.height(0), c.k)
		c.agree(0, 1, 2)
	})
}

// Node 3 has no stake, and stays at the last final block while the validators restart.
func TestPeerAtTheFinalBlockCannotHoldUpARestart(t *testing.T) {
	simulate(t, 2, 100, func(c *cluster) {
		c.changes[3] = func(cfg *config) {
			cfg.Engine.Forks.Limit = func(*stm.Tx, chain.Fragment, []node.Candidate) []node.Candidate { return nil }
		}
		c.startValidators()
		for c.pass(1); c.height(0) < c.k; {
			c.pass(1)
		}
		c.Crash(0, 1, 2)
		c.pass(1000)
		c.start(3)
		c.start(0, 3)
		c.start(1, 0, 3)
		c.start(2, 0, 1, 3)
		c.pass(12)
		c.Greater(c.height(0), c.k)
		c.agree(0, 1, 2)
	})
}
