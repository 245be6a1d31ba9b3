package healing

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
)

// honestSettings are the settings that other tests hold fixed. All nodes of a network share them.
type honestSettings struct {
	K, Retain, DeadAddresses int
	Slot, Period, Idle       time.Duration
	EpochSlots               uint64
	PinsURL                  bool // a pin is Config.JoinBlockFrom, and not Config.JoinBlock

	SlowPercent       int  // how much of the chain's load a validator's slow link carries; 0: no link is slow
	DeletesGeneration bool // one validator has a guard, whose file is deleted at a restart
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawSettings(r *rand.Rand, e catalog.Entry) honestSettings {
	s := honestSettings{
		K: oneOf(r, 1, 4, 16), Retain: oneOf(r, 0, 8, 100), DeadAddresses: r.IntN(3),
		Slot:       oneOf(r, 250*time.Millisecond, time.Second, 3*time.Second),
		EpochSlots: oneOf[uint64](r, 50, 5000), PinsURL: r.IntN(2) == 0,
	}
	s.Period = max(oneOf[time.Duration](r, 30, 60)*s.Slot, 20*time.Second)
	if e.Traits.Forks {
		s.K = depthOf(e) * oneOf(r, 1, 2, 5) // the final block may always be older than the period
	} else {
		s.Idle = oneOf(r, 0, s.Period/8, 2*s.Period, 100*s.Period)
	}
	s.PinsURL = s.PinsURL || s.K == 1 // the peers' snapshots pass a hash after K blocks, which makes it too old

	// Under a protocol that forks, a late node waits 10 s for its dead addresses, even with a pin. The manual
	// asks for a URL if the peers prune the pinned block sooner.
	history := time.Duration(s.K+s.Retain) * s.Slot
	s.PinsURL = s.PinsURL || e.Traits.Forks && s.DeadAddresses > 0 && s.Retain > 0 && history < 10*time.Second
	return s
}

// drawMishaps takes random numbers of its own, so that the other draws of a seed do not depend on it.
func (s *honestSettings) drawMishaps(seed uint64) {
	r := rand.New(rand.NewPCG(seed, 1))
	s.SlowPercent = oneOf(r, 0, 25, 50)
	s.DeletesGeneration = r.IntN(2) == 0
}

// honestNetwork is a cluster in which nobody misbehaves, and whose operators follow the manual.
type honestNetwork struct {
	*cluster
	honestSettings
	rand *rand.Rand

	fullNode int
	pin      chain.Hash // the last one that the full node was given
	payments uint64
	wasLate  bool // the network has stood still for longer than the period

	link          slowLink            // of the victim
	victimHasPin  bool                // it has asked for one after the slow link
	victimDecoded int                 // states, at its starts and from snapshots
	victimBlocks  map[chain.Tip]bool  // that it has selected on the slow link, and until its return
	generations   process.MemoryFiles // of the guarded validator
}

func newHonestNetwork(c *cluster, s honestSettings, r *rand.Rand) *honestNetwork {
	n := &honestNetwork{cluster: c, honestSettings: s, rand: r, fullNode: len(c.At) - 1}
	c.Genesis.SlotLength, c.Timeout = s.Slot, max(time.Minute, 150*s.Slot)
	c.fund(nodetest.Funds(len(c.At), 10_000), s.EpochSlots)
	c.Tune = n.configure
	if s.DeletesGeneration {
		n.generations = process.MemoryFiles{}
		c.Beside = n.guardStore
	}
	return n
}

func (n *honestNetwork) configure(i int, cfg *config, engine *catalog.EngineConfig) {
	n.tune(i, cfg, engine)
	cfg.K, cfg.Retain, cfg.CatchUp.TrustPeriod, engine.Idle = n.K, n.Retain, n.Period, n.Idle
	for dead := range n.DeadAddresses {
		cfg.Dial = append(cfg.Dial, fmt.Sprint("dead", dead))
	}
	if i == victim && n.SlowPercent > 0 {
		n.connectVictim(cfg)
	}
	switch {
	case i == victim && n.victimHasPin:
		n.trustTipOf(0, cfg)
	case i != n.fullNode || n.pin == chain.Hash{}:
	case n.PinsURL:
		n.trustTipOf(0, cfg)
	default:
		cfg.JoinBlock = n.pin
	}
}

func (n *honestNetwork) upTo(most time.Duration) time.Duration {
	return time.Duration(n.rand.Int64N(int64(most)))
}

func (n *honestNetwork) nextPayment() []byte {
	payment := coin.Transfer{To: nodetest.Address(1), Amount: 1, Fee: 1, Nonce: n.payments}
	n.payments++
	return coin.Sign(nodetest.Key(0), n.Genesis.Hash(), payment).Bytes()
}

// pay has a payment reach the chains of some nodes, the first of which submits it.
func (n *honestNetwork) pay(who ...int) {
	n.Reach(0, who...)
	n.Include(who[0], n.nextPayment())
	n.Reach(n.Height(who[0]), who...)
}

// bounce takes a node away for a small part of the trust period, so that it must return without help.
func (n *honestNetwork) bounce(i int) {
	away := n.Period / 4
	if n.entry.Traits.Forks && n.Retain > 0 { // a snapshot may need a pin there, since final blocks are old
		away = 4 * n.Slot
	}
	oneOf(n.rand, n.Crash, n.Stop)(i)
	n.Sleep(n.upTo(away))
	n.Start(i)
}

// restartFullNode bounces the full node after more than a trust period without transactions.
func (n *honestNetwork) restartFullNode() {
	n.Sleep(n.Period + n.upTo(n.Period/2))
	n.bounce(n.fullNode)
}

// restartValidator spares node 0, which takes the payments and may be the full node's pin.
func (n *honestNetwork) restartValidator() {
	n.Sleep(n.upTo(n.Period))
	n.bounce(1 + n.rand.IntN(n.fullNode-1))
}

// restartAll stops the network for longer than the trust period. The validators need no pin. The full node
// gets one, and is bounced as soon as it has passed that.
func (n *honestNetwork) restartAll() {
	oneOf(n.rand, n.Crash, n.Stop)(n.All()...)
	n.Sleep(n.Period + n.upTo(n.Period))
	n.wasLate = true
	validators := n.Except(n.fullNode)
	n.Start(validators...)
	n.pay(validators...)
	n.pin = n.settledTip(validators).Point.Hash
	n.Start(n.fullNode)
	n.pay(n.All()...)
	n.bounce(n.fullNode)
}

// replaceFullNode starts the full node with an empty store and a pin, and bounces it once it has caught up.
func (n *honestNetwork) replaceFullNode() {
	n.Stop(n.fullNode)
	n.Wipe(n.fullNode)
	n.Sleep(n.upTo(n.Period))
	validators := n.Except(n.fullNode)
	tip := n.settledTip(validators)
	hasSnapshot := tip.BlockNo > chain.BlockNo(2*n.K+20) // a new node with a pin exits if it gets none
	n.pin, n.At[n.fullNode].Join = tip.Point.Hash, hasSnapshot && n.rand.IntN(2) == 0
	n.Start(n.fullNode)
	n.pay(n.All()...)
	n.bounce(n.fullNode)
}

// settledTip returns a tip that some nodes share, since a pin that is rolled back leads nowhere.
func (n *honestNetwork) settledTip(who []int) chain.Tip {
	n.Agree(0, who...)
	return n.Tip(who[0])
}

// requireReady waits for the readiness of a node, and fails with the node's own reason.
func (n *honestNetwork) requireReady(i int) {
	ready := n.Node(i).Health().Ready
	for due := env.Now(n.Ctx).Add(n.Timeout); nodetest.Query(n, ready) != nil && env.Now(n.Ctx).Before(due); {
		n.Sleep(n.Slot)
	}
	n.NoError(nodetest.Query(n, ready), "node %d", i)
}

// requireHealth is the oracle: no node is stranded, forked, banned or told that it is late.
func (n *honestNetwork) requireHealth() {
	n.pay(n.All()...)
	for _, i := range n.All() {
		n.requireReady(i)
		n.NoError(n.At[i].Warned(node.Violated, node.Mismatched, node.Equivocated, node.StoreLost, node.OwnBlockRefused))
		for _, e := range n.At[i].Warnings() {
			n.False(e.Kind == node.DeepFork && !n.victimHadFork(e), "node %d: %v", i, e.Err)
		}
		if err := n.At[i].Warned(node.EngineWarning); !n.wasLate && errors.Is(err, light.ErrExpired) {
			n.Must(fmt.Errorf("node %d was never away: %w", i, err))
		}
	}
	n.check(n.All()...)
}

func TestHonestNetworksStayHealthy(t *testing.T) {
	protocols := builtin.Catalog()
	for seed := range long.Seeds(len(protocols), 600) {
		r := rand.New(rand.NewPCG(seed, 0))
		e := protocols[seed%uint64(len(protocols))]
		if !long.Runs(e.Name, "jolteon", "smartbft", "praos") {
			continue
		}
		s := drawSettings(r, e)
		s.drawMishaps(seed)
		t.Run(fmt.Sprint(seed, " ", e.Name), func(t *testing.T) {
			t.Logf("%+v", s)
			simulate(t, e, seed, func(c *cluster) {
				n := newHonestNetwork(c, s, r)
				n.Start(n.All()...)
				n.requireHealth()
				steps := []func(){n.restartFullNode, n.restartValidator, n.restartAll, n.replaceFullNode}
				for _, i := range r.Perm(len(steps)) {
					steps[i]()
					n.requireHealth()
				}
				if s.DeletesGeneration {
					n.deleteGeneration()
					n.requireHealth()
				}
				if s.SlowPercent > 0 {
					t.Logf("overtaken by pruning: %v", n.slowDownVictim())
					n.requireHealth()
				}
				if s.DeletesGeneration {
					n.requireFormerStoreRefused()
				}
			})
		})
	}
}

// forEachQuietProtocol runs a script for the protocols that have stake and can pause.
func forEachQuietProtocol(t *testing.T, quick string, script func(*cluster)) {
	for _, e := range builtin.Catalog() {
		if !e.Traits.Forks && !e.Traits.Log && long.Runs(e.Name, quick) {
			t.Run(e.Name, func(t *testing.T) { simulate(t, e, 0, script) })
		}
	}
}

// watch calls check once a second.
func (c *cluster) watch(d time.Duration, check func()) {
	for range d / time.Second {
		c.Sleep(time.Second)
		check()
	}
}

func TestQuietChainStaysWithinTheTrustPeriod(t *testing.T) {
	const period = 20 * time.Second
	forEachQuietProtocol(t, "tendermint", func(c *cluster) {
		n := newHonestNetwork(c, honestSettings{K: 4, Slot: time.Second, Period: period, Idle: time.Hour}, env.Rand(c.Ctx))
		n.Start(n.All()...)
		n.requireHealth()
		tipAge := func() time.Duration { return env.Since(n.Ctx, n.Genesis.SlotStart(n.Tip(n.fullNode).Point.Slot)) }
		n.watch(2*period, func() { n.Less(tipAge(), period*3/4) })
		n.Less(n.Height(0), chain.BlockNo(16), "the chain still pauses")

		// At this moment a power loss must not cost the last block, since the one before it is too old.
		for range 4 { // the disk draws how much it loses
			n.await("the end of a pause", func() bool { return tipAge() > period/2-time.Second })
			n.Crash(n.fullNode)
			n.Sleep(period / 4)
			n.Start(n.fullNode)
			n.Reach(n.Height(0)+1, n.fullNode)
		}
		n.requireHealth()
	})
}

// K blocks take longer than the trust period here, so the final block is always older than that.
func TestNodeWithAnOldFinalBlockRestartsWithoutANewPin(t *testing.T) {
	simulateNamed(t, "praos", func(c *cluster) {
		n := newHonestNetwork(c, honestSettings{K: 40, Slot: time.Second, Period: 30 * time.Second, EpochSlots: 5000}, env.Rand(c.Ctx))
		n.Start(n.All()...)
		n.Sleep(2 * n.Period)
		n.bounce(n.fullNode)
		n.requireHealth()
		n.restartAll()
		n.requireHealth()
	})
}

func TestNewNodeGoesOnFromASnapshotThatIsOlderThanThePeriod(t *testing.T) {
	simulateNamed(t, "praos", func(c *cluster) {
		n := newHonestNetwork(c, honestSettings{K: 40, Slot: time.Second, Period: 30 * time.Second, EpochSlots: 5000}, env.Rand(c.Ctx))
		validators := n.Except(n.fullNode)
		n.Start(validators...)
		n.Reach(60, validators...)
		n.pin, n.At[n.fullNode].Join = n.settledTip(validators).Point.Hash, true
		n.Start(n.fullNode)
		n.requireHealth()
		n.Positive(n.status(n.fullNode).Oldest)
	})
}

// An operator may give one validator a shorter period, and an upgrade reaches one validator first.
func TestShortTrustPeriodOfOneValidatorCausesNoTimeout(t *testing.T) {
	const period, idle, eager = 10 * time.Second, 30 * time.Second, 2
	forEachQuietProtocol(t, "smartbft", func(c *cluster) {
		c.Tune = func(i int, cfg *config, engine *catalog.EngineConfig) {
			c.tune(i, cfg, engine)
			if engine.Idle = idle; i == eager {
				cfg.CatchUp.TrustPeriod = period
			}
		}
		c.Start(c.All()...)
		c.Reach(0, c.All()...)
		c.watch(2*idle, func() {
			c.False(nodetest.Query(c, c.Node(eager).Stalled))
			s := c.Status(eager)
			isEarly := env.Now(c.Ctx).Before(c.Genesis.SlotStart(c.Tip(eager).Point.Slot).Add(idle))
			awaitsLeader := !s.Idle && s.Leader >= 0 && s.Leader != eager && env.Since(c.Ctx, s.Since) > time.Second
			c.False(isEarly && awaitsLeader, "%s", s.Explain(nil))
		})
		c.Positive(c.Height(0))
	})
}

// The only new block may come before the peers have said where their chains end, and after the votes on it.
func TestOneBlockMakesANodeOfAQuietChainReady(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		s := honestSettings{K: 16, Slot: 250 * time.Millisecond, Period: time.Minute, Idle: time.Hour}
		n := newHonestNetwork(c, s, env.Rand(c.Ctx))
		n.Start(n.All()...)
		n.requireHealth()
		for i := range 2 * n.fullNode {
			n.bounce(1 + i%n.fullNode)
			n.requireHealth()
		}
	})
}
