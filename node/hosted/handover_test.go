package hosted_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
)

// Two of five validators go down. The default quotient would take days. Without -long the leak is eight times as fast.
func TestGasperRegainsFinalityWhileStakeMoves(t *testing.T) {
	long.SkipUnlessWide(t)
	p, err := gasper.New(gasper.Config{InactivityPenaltyQuotient: uint64(long.N(1<<10, 1<<16-1))})
	require.NoError(t, err)
	engine := func(h hosted.Config) (*node.Engine, error) { return hosted.New(p, h) }
	every, bound := chain.Slot(long.N(50, 100)), chain.Slot(long.N(240, 1200))
	// The outage begins between two changes, before one is final, and just after its handover.
	for seed, outage := range []chain.Slot{every / 2, every + 6, every + 13}[:long.N(1, 3)] {
		t.Run(fmt.Sprint(outage), func(t *testing.T) {
			rewardPlan{engine: engine, weights: equalStake(5), every: every, seed: uint64(seed)}.run(t, func(c *rewardCluster) {
				handovers := c.watchHandovers()
				c.Start(0, 1, 2, 3, 4)
				c.Sleep(time.Duration(outage)*time.Second + time.Second/2)
				c.Crash(3, 4)
				var waits []time.Duration
				for *handovers = nil; c.slot() < outage+every || c.final(0).Point.Slot+30 < c.slot(); {
					c.Less(c.slot()-outage, bound, "handovers in slots %v", *handovers)
					waits = append(waits, c.pay())
				}
				slices.Sort(waits)
				t.Logf("caught up in %d slots; inclusion: median %v, at most %v; handovers in slots %v",
					c.slot()-outage, waits[len(waits)/2], slices.Max(waits), *handovers)
				c.LessOrEqual(waits[len(waits)/2], 3*time.Second)
				c.LessOrEqual(slices.Max(waits), 30*time.Second)
				c.Greater(len(*handovers), 2)
				for i, slot := range (*handovers)[1:] {
					if before := (*handovers)[i]; !c.missedAnEpoch(before, slot) {
						c.Less(slot-before, chain.Slot(20))
					}
				}

				c.Start(3)
				c.finalizeTip(0, 3)
				c.noRollbacks(0, 1, 2)
				c.verifyLightly(p, 3)
			})
		})
	}
}

// watchHandovers collects the slots in which node 0 begins an epoch.
func (c *rewardCluster) watchHandovers() *[]chain.Slot {
	slots := new([]chain.Slot)
	c.BeforeStart = func(i int, cfg *rewardConfig) {
		cfg.Trace.Consensus = func(ctx context.Context, e host.Event) {
			if i == 0 && e.Kind == host.EventEpoch {
				*slots = append(*slots, c.Genesis.SlotAt(env.Now(ctx)))
			}
		}
	}
	return slots
}

// missedAnEpoch reports whether an epoch of four slots has no block. Finality needs consecutive ones.
func (c *rewardCluster) missedAnEpoch(from, to chain.Slot) bool {
	filled := map[chain.Slot]bool{}
	for height := range c.Height(0) {
		h, err := c.Node(0).Chain().At(c.Ctx, height+1)
		c.NoError(err)
		if epoch := h.Slot() / 4; epoch >= from/4 && epoch < to/4 {
			filled[epoch] = true
		}
	}
	return chain.Slot(len(filled)) < to/4-from/4
}

// verifyLightly has a light client verify each final block of a node.
func (c *rewardCluster) verifyLightly(p host.Protocol, source int) {
	verifier, err := light.NewVerifier(p, c.Genesis)
	c.NoError(err)
	client, err := light.New(light.Config{Genesis: c.Genesis, Verifier: verifier, Source: c.Node(source), TrustPeriod: light.Forever})
	c.NoError(err)
	for height := range c.final(source).BlockNo {
		_, err := client.Verify(c.Ctx, height)
		c.NoError(err, "height %d", height)
	}
}

// Half of the validators are down, which stops Tendermint. They return to a chain that is K blocks longer.
func TestGasperGrowsWithoutAMajority(t *testing.T) {
	long.SkipUnlessWide(t)
	k := long.N(60, 1024)
	for name, growth := range map[string]chain.BlockNo{"gasper": chain.BlockNo(k), "tendermint": 0} {
		rewardPlan{engine: engineOf(name), weights: []uint64{900, 1000, 1000, 1000}, every: chain.Slot(long.N(50, 500))}.run(t, func(c *rewardCluster) {
			c.Tune = func(_ int, cfg *rewardConfig, _ *hosted.Config) { cfg.K = k }
			c.Start(0, 1, 2, 3)
			c.Sleep(6500 * time.Millisecond)
			c.Crash(2, 3)
			before := c.final(0).BlockNo
			c.Sleep(time.Duration(k) * 2500 * time.Millisecond)
			c.Crash(1)
			c.Start(1)
			c.Timeout = 5 * time.Minute
			c.Equal(before+growth, c.Height(0))
			c.LessOrEqual(c.Status(0).Stats.Bodies, k)
			c.Start(2, 3)
			c.finalizeTip(0, 2, 3)
			c.pay()
			c.noRollbacks(0, 1)
		})
	}
}

// Each half makes its own changes of validators.
func TestGasperHealsAfterStakeHasMoved(t *testing.T) {
	long.SkipUnlessWide(t)
	rewardPlan{engine: engineOf("gasper"), weights: equalStake(4), every: 50}.run(t, func(c *rewardCluster) {
		c.Start(0, 1, 2, 3)
		c.Reach(5, 0)
		c.Part(0, 1)
		c.Sleep(time.Duration(long.N(60, 240)) * time.Second)
		c.pay()
		c.Heal()
		healed := c.slot()
		c.Within(3*time.Minute, "finality", func(tx *stm.Tx) bool { return c.Running(tx, 0).Finalized(tx).Point.Slot > healed }, 0)
		c.pay()
		c.finalizeTip(0, 1, 2, 3)
		c.Unblamed(0, 1, 2, 3)
	})
}

// Validators with a twelfth of the stake are offline, and one with a fifth leaves all payments out.
func TestInclusionWithForksWhileStakeMoves(t *testing.T) {
	long.SkipUnlessWide(t)
	weights := append([]uint64{3000, 21_000, 22_000, 23_000, 23_000, 8000}, slices.Repeat([]uint64{20}, 12)...)
	finalWithin := map[string]chain.Slot{"gasper": 45, "grandpa-babe": 30} // two sets finalize an adopted block
	for name, every := range map[string]chain.Slot{"gasper": 100, "grandpa-babe": 1} {
		if !long.Runs(name, "grandpa-babe") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			for seed := range long.Seeds(1, 5) {
				rewardPlan{engine: engineOf(name), weights: weights, every: every, seed: seed}.run(t, func(c *rewardCluster) {
					c.Topology(func(from, to int) bool { return to < from })
					c.Tune = func(i int, cfg *rewardConfig, _ *hosted.Config) {
						l := cfg.Ledger.(rewardLedger)
						l.censors = i == 1
						cfg.Ledger = l
					}
					c.Start(0, 1, 2, 3, 4)
					c.Reach(1, 0)
					included, final := c.longestWaits(every + chain.Slot(long.N(30, 230)))
					t.Logf("each payment was included within %d slots, and final within %d", included, final)
					c.LessOrEqual(included, chain.Slot(30))
					c.LessOrEqual(final, finalWithin[name])
					c.Positive(c.Status(0).Epoch)
				})
			}
		})
	}
}

// longestWaits submits a payment in each slot up to last, and returns the longest times until inclusion and finality.
func (c *rewardCluster) longestWaits(last chain.Slot) (included, final chain.Slot) {
	var submitted []chain.Slot
	for ; c.slot() < last; c.Sleep(time.Second) {
		c.Submit(0, binary.BigEndian.AppendUint32(nil, uint32(len(submitted))))
		submitted = append(submitted, c.slot())
		selected := nodetest.Query(c, c.Node(0).Selection)
		included = max(included, c.slot()+1-submitted[min(int(selected.State), len(submitted)-1)])
		settled, _ := selected.StateAt(c.final(0).Point)
		final = max(final, c.slot()+1-submitted[settled])
	}
	return included, final
}

// Finality must not fall further and further behind if changes come faster than handovers.
func TestGasperWithAChangeInEveryBlock(t *testing.T) {
	rewardPlan{engine: engineOf("gasper"), weights: equalStake(2), every: 1}.run(t, func(c *rewardCluster) {
		c.Start(0, 1)
		for c.Reach(2, 0); c.slot() < 100; {
			c.Less(c.pay(), 30*time.Second)
			c.LessOrEqual(c.Height(0)-c.final(0).BlockNo, chain.BlockNo(3))
		}
		c.noRollbacks(0, 1)
	})
}

// All nodes lose power around a handover, or while the adopted blocks are being applied.
func TestGasperHandoverSurvivesRestarts(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, height := range []chain.BlockNo{10, 13, 9, 11, 19}[:long.N(2, 5)] {
		for _, delay := range []time.Duration{10 * time.Millisecond, 0, 50 * time.Millisecond, time.Second}[:long.N(1, 4)] {
			rewardPlan{engine: engineOf("gasper"), weights: equalStake(3), every: 10}.run(t, func(c *rewardCluster) {
				c.Start(0, 1, 2)
				c.Await(0, "finality", func(tx *stm.Tx, n *rewardNode) bool { return n.Finalized(tx).BlockNo >= height })
				voted, err := c.Node(0).Chain().At(c.Ctx, c.Height(0)-1)
				c.NoError(err)
				c.Sleep(delay)
				c.Crash(0, 1, 2)
				c.Start(0, 1, 2)
				c.Reach(voted.BlockNo()+3, 0)
				c.finalizeTip(0, 1, 2)
				kept, err := c.Node(1).Chain().At(c.Ctx, voted.BlockNo())
				c.NoError(err)
				c.Equal(voted.Tip(), kept.Tip())
			})
		}
	}
}

func TestHaltedGasperFinalizesItsLastBlocks(t *testing.T) {
	long.SkipUnlessWide(t)
	rewardPlan{engine: engineOf("gasper"), weights: equalStake(3), every: 30}.run(t, func(c *rewardCluster) {
		for _, haltAt := range []chain.BlockNo{5, 8} { // a change of validators lies between
			c.Tune = func(_ int, cfg *rewardConfig, _ *hosted.Config) { cfg.HaltAt = haltAt }
			c.Start(0, 1, 2)
			c.Reach(haltAt, 0)
			c.finalizeTip(0, 1, 2)
			c.Sleep(15 * time.Second)
			c.Equal(haltAt, c.Height(0))
			c.verifyLightly(gasper.Protocol(), 0)
			c.Stop(0, 1, 2)
		}
	})
}

// The switch comes while a change of version 0 awaits finality.
func TestGasperSwitchesRulesDuringAChange(t *testing.T) {
	long.SkipUnlessWide(t)
	rewardPlan{engine: engineOf("gasper"), weights: equalStake(4), every: 20}.run(t, func(c *rewardCluster) {
		versions := host.VersionConfig{Ceiling: new(uint32(0))}
		c.Tune = func(_ int, _ *rewardConfig, h *hosted.Config) { h.Versions = versions }
		c.Start(0, 1, 2, 3)
		c.Sleep(23500 * time.Millisecond)
		c.EqualValues(20, c.Tip(0).Point.Slot, "placeholders follow")
		versions = host.VersionConfig{}
		for i := range 4 {
			c.Stop(i)
			c.Start(i)
			c.Sleep(time.Second)
		}
		c.Sleep(40 * time.Second)
		c.Greater(c.Tip(0).Point.Slot, chain.Slot(62), "payloads follow")
		c.finalizeTip(0, 1, 2, 3)
		c.Unblamed(0, 1, 2, 3)
		c.verifyLightly(gasper.Protocol(), 0)
	})
}

// A message takes two slots, and eight of GRANDPA's first timeouts. Gasper's finality then comes in
// bursts, so the limit is on the whole run.
func TestSlowLinksDoNotHaltFinality(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, name := range []string{"gasper", "grandpa-babe"} {
		rewardPlan{engine: engineOf(name), weights: equalStake(4), every: 100, latency: 2 * time.Second}.run(t, func(c *rewardCluster) {
			c.Start(0, 1, 2, 3)
			height := chain.BlockNo(long.N(15, 100))
			c.Timeout = time.Duration(long.N(3, 10)) * time.Minute
			c.Await(0, "finality under "+name, func(tx *stm.Tx, n *rewardNode) bool { return n.Finalized(tx).BlockNo >= height })
		})
	}
}
