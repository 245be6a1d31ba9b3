package healing

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/recovery"
)

func TestLateNodeTakesNoBlockWithoutANewPin(t *testing.T) {
	for i, protocol := range []string{"tendermint", "mysticeti", "gasper", "praos"} {
		t.Run(protocol, func(t *testing.T) {
			if i > 0 {
				long.SkipUnlessWide(t)
			}
			simulateNamed(t, protocol, func(c *cluster) {
				c.forkHistory()
				var pin chain.Hash
				c.adjust = func(_ int, cfg *config) {
					cfg.Retain = 0
					cfg.CatchUp.TrustPeriod = trustPeriod
					cfg.JoinBlock = pin
				}
				waits := func() {
					c.Start(joiner)
					found, tip := c.condition(joiner, health.Behind, "without a new pin"), c.Tip(joiner)
					c.False(found.Warning)
					c.Contains(found.Remedy, "Config.JoinBlock")
					c.Sleep(20 * time.Second)
					c.Equal(tip, c.Tip(joiner))
					c.Stop(joiner)
				}
				waits()

				c.Crash(1)
				pin = c.Tip(0).Point.Hash
				c.Start(joiner)
				c.Reach(c.Height(0)+2, joiner)
				c.await("readiness", func() bool { return nodetest.Query(c, c.health[joiner].Ready) == nil })
				c.check(0, joiner)

				c.Stop(joiner)
				c.Sleep(2 * trustPeriod)
				waits()
			})
		})
	}
}

// All validators are behind one sentry, so the network needs that too. Nobody has a pin.
func TestLateNetworkStartsAgain(t *testing.T) {
	run := func(c *cluster) {
		c.Start(c.All()...)
		c.Reach(1, 0)
		c.Reach(c.Height(0)+3, c.All()...)
	}
	for name, before := range map[string]func(*cluster){
		"old genesis": func(*cluster) {},
		"long stop": func(c *cluster) {
			run(c)
			c.Crash(c.All()...)
		},
		"old backup": func(c *cluster) {
			run(c)
			backup := c.Checkpoint(0)
			c.Crash(c.All()...)
			for i, m := range c.At {
				c.NoError(c.Rejoin(i, backup, recovery.Config{
					Genesis: c.Genesis, Key: m.Key, Follower: i == joiner, Protocol: c.entry.Protocol, Stopped: env.Now(c.Ctx), Unsafe: true, Era: 1,
				}))
			}
		},
	} {
		for _, protocol := range []string{"tendermint", "praos"} {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				if protocol != "tendermint" {
					long.SkipUnlessWide(t)
				}
				simulateNamed(t, protocol, func(c *cluster) {
					c.Topology(func(from, to int) bool { return from != joiner && to == joiner })
					c.At[joiner].Key = sign.PrivateKey{}
					for _, m := range c.At {
						m.Join, m.OrReplay = true, true
					}
					c.adjust = func(i int, cfg *config) {
						cfg.Retain = 0
						cfg.CatchUp.TrustPeriod = trustPeriod
						if i == joiner {
							for _, validator := range c.Except(joiner) {
								cfg.PrivatePeers = append(cfg.PrivatePeers, nodetest.ID(validator))
							}
						}
					}
					before(c)
					c.Sleep(3 * trustPeriod)
					run(c)
					c.ErrorIs(c.At[0].Warned(), light.ErrExpired)
					c.ErrorIs(c.At[joiner].Warned(), light.ErrExpired)
				})
			})
		}
	}
}

// A late validator warns, and its operator answers with a pin. Its tip is new by then, but proves nothing.
func TestNewTipDoesNotFreeALateNodeFromItsPin(t *testing.T) {
	simulateNamed(t, "praos", func(c *cluster) {
		n := newHonestNetwork(c, honestSettings{K: 40, Slot: time.Second, Period: 30 * time.Second, EpochSlots: 5000}, env.Rand(c.Ctx))
		validators := n.Except(n.fullNode)
		n.Start(validators...)
		n.Reach(4, validators...)
		height := n.Height(0)
		n.Stop(validators...)
		n.Sleep(2 * n.Period)
		n.Start(validators...)
		n.Reach(height+3, validators...)

		restartWithPin := func(pin chain.Hash) {
			n.Stop(0)
			n.adjust = func(_ int, cfg *config) { cfg.JoinBlock = pin }
			n.Start(0)
			n.Reach(0, 0)
		}
		restartWithPin(chain.HashOf([]byte("a block of another history")))
		n.condition(0, health.Behind, "lead to its pin")

		restartWithPin(n.settledTip(validators[1:]).Point.Hash)
		n.requireReady(0)
		restartWithPin(chain.HashOf([]byte("a block that is rolled back"))) // the node is no longer late
		n.requireReady(0)
	})
}
