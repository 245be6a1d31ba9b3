package healing

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const trustPeriod = 15 * time.Second

func (c *cluster) bond(via, key int, amount uint64) {
	before := nodetest.Query(c, c.Node(via).Epoch).SetHash()
	c.Include(via, coin.Sign(nodetest.Key(key), c.Genesis.Hash(), coin.Transfer{Kind: coin.Bond, Amount: amount, Fee: 1}).Bytes())
	c.await("a new set", func() bool { return nodetest.Query(c, c.Node(via).Epoch).SetHash() != before })
}

func (c *cluster) trustTipOf(i int, cfg *config) {
	cfg.JoinBlockFrom = func(ctx context.Context) (chain.Hash, error) {
		return stm.Query(ctx, func(tx *stm.Tx) chain.Hash { return c.Running(tx, i).Tip(tx).Point.Hash })
	}
}

// forkHistory leaves the joiner stopped and expired. Node 0 is the only validator, and node 1 has
// signed another history with its key since the joiner's last block. Nobody prunes.
func (c *cluster) forkHistory() {
	c.Genesis.Keys = c.Genesis.Keys[:1]
	c.adjust = func(_ int, cfg *config) { cfg.Retain = 0 }
	c.Topology(func(from, to int) bool { return from == joiner && to < 2 })
	c.At[joiner].Key = sign.PrivateKey{}
	c.Start(0, joiner)
	c.Reach(4, joiner)
	c.Stop(joiner)
	c.At[1].Key = nodetest.Key(0)
	c.At[1].Disk = nil
	b := new(store.Batch)
	for e, err := range c.At[0].Store.Scan(nil, nil) {
		c.NoError(err)
		b.Put(e.Key, e.Value)
	}
	_, err := c.At[1].Memory.Apply(c.Ctx, b, store.Durable)
	c.NoError(err)
	c.Start(1)
	c.Include(0, coin.Sign(nodetest.Key(0), c.Genesis.Hash(), coin.Transfer{Kind: coin.Bond, Amount: 5, Fee: 1}).Bytes())
	c.Sleep(2 * trustPeriod)
	c.Greater(c.Height(1), chain.BlockNo(6))
}

func TestPinBindsAReplay(t *testing.T) {
	for i, test := range []struct{ protocol, pin string }{
		{"tendermint", "block"}, {"tendermint", "node"}, {"tendermint", "validators"}, {"leaderschedule", "block"},
		{"raft", "block"}, {"jolteon", "validators"}, {"mysticeti", "block"}, {"praos", "node"}, {"grandpa-leaderschedule", "node"},
		{"gasper", "block"}, {"snowman", "node"},
	} {
		t.Run(test.protocol+" "+test.pin, func(t *testing.T) {
			if i > 3 {
				long.SkipUnlessWide(t)
			}
			simulateNamed(t, test.protocol, func(c *cluster) {
				c.forkHistory()
				block := c.Tip(0).Point.Hash
				set := nodetest.Query(c, c.Node(0).Epoch).SetHash()
				c.adjust = func(_ int, cfg *config) {
					cfg.Retain = 0
					cfg.CatchUp.TrustPeriod = trustPeriod
					switch test.pin {
					case "block":
						cfg.JoinBlock = block
					case "node":
						c.trustTipOf(0, cfg)
					default:
						cfg.JoinValidators = set
					}
				}
				c.Part(0)
				c.Start(joiner)
				c.condition(joiner, health.Behind, "lead to its pin")
				c.Sleep(20 * time.Second) // a fixed pin is now older than all snapshots
				c.LessOrEqual(c.Height(joiner), chain.BlockNo(5))
				c.Crash(1)
				c.Heal()
				c.Reach(c.Height(0)+2, joiner)
				c.check(0, joiner)
				c.Zero(c.status(joiner).Oldest, "it keeps all blocks")
				c.await("readiness", func() bool { return nodetest.Query(c, c.health[joiner].Ready) == nil })
			})
		})
	}
}

func TestPinBindsAReplayWithoutATrustPeriod(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, test := range map[string]struct {
		protocol string
		misled   time.Duration // how long only the false history is on offer
	}{
		"block":         {"tendermint", 30 * time.Second},
		"new node":      {"tendermint", 30 * time.Second},
		"trusted node":  {"tendermint", 4 * time.Second},
		"validators":    {"tendermint", 4 * time.Second},
		"longest chain": {"leaderschedule", 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulateNamed(t, test.protocol, func(c *cluster) {
				c.forkHistory()
				block := c.Tip(0).Point.Hash
				set := nodetest.Query(c, c.Node(0).Epoch).SetHash()
				c.adjust = func(_ int, cfg *config) {
					cfg.Retain = 0
					cfg.RetryMax = time.Second
					switch name {
					case "trusted node":
						c.trustTipOf(0, cfg)
					case "validators":
						cfg.JoinValidators = set
					default:
						cfg.JoinBlock = block
					}
				}
				if name == "new node" {
					c.Wipe(joiner)
				}
				c.Part(0)
				c.Start(joiner)
				c.Sleep(test.misled)
				c.LessOrEqual(c.Height(joiner), chain.BlockNo(5))
				c.Crash(1)
				c.Heal()
				c.Reach(c.Height(0)+2, joiner)
				c.check(0, joiner)
			})
		})
	}
}

func TestPinBindsAReplayOfTheLongestChain(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, test := range []struct{ protocol, pin string }{{"leaderschedule", "block"}, {"leaderschedule", "node"}, {"praos", "node"}} {
		t.Run(test.protocol+" "+test.pin, func(t *testing.T) {
			simulateNamed(t, test.protocol, func(c *cluster) {
				c.forkHistory()
				if test.pin == "block" {
					c.Sleep(4 * time.Minute) // more headers than one request takes
				}
				block := c.Tip(0).Point.Hash
				c.adjust = func(_ int, cfg *config) {
					cfg.Retain = 0
					cfg.CatchUp.TrustPeriod = trustPeriod
					if test.pin == "block" {
						cfg.JoinBlock = block
					} else {
						c.trustTipOf(0, cfg)
					}
				}
				c.Part(0)
				c.Start(joiner)
				c.Sleep(20 * time.Second)
				c.LessOrEqual(c.Height(joiner), chain.BlockNo(5))
				c.Crash(1)
				c.Heal()
				c.Reach(c.Height(0)+2, joiner)
				c.check(0, joiner)
				c.await("readiness", func() bool { return nodetest.Query(c, c.health[joiner].Ready) == nil })
				c.NoError(c.At[0].Warned(node.Violated))
			})
		})
	}
}

func TestFalseBlocksBehindTrueHeadersLeadToASnapshot(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		l := withLiars(c)
		c.forkHistory()
		truth := c.Node(0).Chain()
		headers := func(ctx context.Context, q partQuestion) (a partAnswer, _ error) {
			for n := q.Height; n < q.Height+q.Number; n++ {
				if h, err := truth.At(ctx, chain.BlockNo(n)); err == nil {
					a.Items = append(a.Items, h.Bytes())
				}
			}
			return a, nil
		}
		c.adjust = func(i int, cfg *config) {
			cfg.Retain = 0
			if i == 1 {
				l.answer(cfg, "snapshot-parts", func(ctx context.Context, conn p2p.Conn) error { return parts.Serve(ctx, conn, headers) })
			} else {
				cfg.Retain = 1000 // an archive takes no snapshot
				cfg.CatchUp.TrustPeriod = trustPeriod
				c.trustTipOf(0, cfg)
			}
		}
		c.Stop(1)
		c.Part(0)
		c.Start(1, joiner)
		c.condition(joiner, health.Behind, "needs a snapshot")
		c.Crash(1)
		c.Heal()
		c.Reach(c.Height(0)+5, joiner)
		c.requireSynced(joiner)
	})
}

func TestPrunedPinOnlyWarns(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:1]
		c.Start(0)
		c.Reach(2, 0)
		pin := c.Tip(0).Point.Hash
		c.adjust = func(_ int, cfg *config) {
			cfg.JoinBlock = pin
			cfg.CatchUp.TrustPeriod = trustPeriod
		}
		c.Stop(0)
		c.Start(0)
		c.await("pruning", func() bool { return c.status(0).Oldest > 4 })
		for _, released := range []bool{false, true} {
			if released {
				c.deleteKeys(0, "node/pin")
			}
			height := c.Height(0)
			c.Stop(0)
			c.Sleep(2 * trustPeriod)
			c.Start(0)
			c.Reach(height+2, 0)
			c.ErrorIs(c.At[0].Warned(), light.ErrExpired)
		}
	})
}

func (c *cluster) deleteKeys(i int, prefix string) {
	b := new(store.Batch)
	for e, err := range c.At[i].Store.Scan([]byte(prefix), []byte(prefix+"\xff")) {
		c.NoError(err)
		b.Delete(e.Key)
	}
	c.Positive(b.Len())
	ticket, err := c.At[i].Store.Apply(c.Ctx, b, store.Durable)
	c.NoError(err)
	c.NoError(ticket.Wait(c.Ctx))
}

// Node 0 was the only validator. It hides that node 1 has taken over, and certifies true blocks alone.
func TestSnapshotNeedsTheTransitionsToItsValidators(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, name := range []string{"join", "catch-up", "restart"} {
		t.Run(name, func(t *testing.T) {
			simulateNamed(t, "mysticeti", func(c *cluster) {
				c.Genesis.Keys = c.Genesis.Keys[:1]
				c.Tune = func(i int, cfg *config, engine *catalog.EngineConfig) {
					c.tune(i, cfg, engine)
					engine.Standby = true
				}
				var finality *node.Finality
				c.BeforeStart = func(i int, cfg *config) {
					if i == 0 {
						finality = cfg.Engine.Finality
					}
				}
				c.Start(0, 1)
				c.At[joiner].Join = name == "join"
				if name != "join" {
					c.Start(joiner)
					c.Reach(3, joiner)
					c.Stop(joiner)
				}
				c.Reach(3, 0)
				c.bond(0, 1, 9000)
				c.Reach(c.Height(1)+24, 0, 1)
				c.deleteKeys(0, "node/certificate/t")
				finality.Proof = func(_ context.Context, h *chain.Header) ([]byte, error) {
					return c.proofByFounder(h), nil
				}
				c.adjust = func(_ int, cfg *config) { c.trustTipOf(0, cfg) }
				if name != "join" {
					c.Part(1)
				}
				c.Start(joiner)
				c.await("a violation", func() bool { return c.At[joiner].Warned(node.Violated) != nil })
				c.ErrorIs(c.At[joiner].Warned(node.Violated), ledger.ErrValidators)
				if name == "restart" {
					c.Crash(joiner)
					c.Start(joiner)
				}
				c.Heal()
				c.Reach(c.Height(1)+20, joiner)
				_, err := c.Node(joiner).Transition(c.Ctx, 0)
				c.NoError(err)
			})
		})
	}
}

// proofByFounder certifies a block of a DAG as if key 0 had always been the only validator.
func (c *cluster) proofByFounder(h *chain.Header) []byte {
	founder := nodetest.Key(0).Public()
	hash := h.Hash()
	domain := sign.Domain{Kind: "committed block", Version: 1, Genesis: c.Genesis.Hash()}
	return slices.Concat(founder[:], domain.Sign(nodetest.Key(0), append(hash[:], make([]byte, 16)...)))
}

// Node 0 hides the first of two changes, and offers the snapshot of the second, which names the true validators.
func TestSnapshotAtATransitionNeedsTheNextCertificate(t *testing.T) {
	simulateNamed(t, "mysticeti", func(c *cluster) {
		l := withLiars(c)
		c.Genesis.Keys = c.Genesis.Keys[:1]
		var forged light.Certificate
		c.adjust = func(_ int, cfg *config) {
			cfg.Retain = 0
			l.answer(cfg, "statesync", func(ctx context.Context, conn p2p.Conn) error {
				return statesync.Serve(ctx, conn, hugeState{forged.Block})
			})
			l.answer(cfg, "certificate", func(ctx context.Context, conn p2p.Conn) error {
				return certificates.Serve(ctx, conn, func(_ context.Context, q certificateQuestion) (a certificateAnswer, _ error) {
					if !q.Transition && q.Height <= uint64(forged.Height()) {
						a.Certificate = forged.Bytes()
					}
					return a, nil
				})
			})
		}
		c.Start(0)
		c.Reach(8, 0)
		c.bond(0, 0, 9000)
		c.Reach(c.Height(0)+4, 0)
		between := c.Height(0)
		c.bond(0, 1, 100)
		c.Reach(c.Height(0)+4, 0)
		forged, err := c.Node(0).Transition(c.Ctx, between)
		c.Must(err)
		forged.Proof = c.proofByFounder(forged.Block.Header)

		c.adjust = func(_ int, cfg *config) { c.trustTipOf(0, cfg) }
		c.At[joiner].Join = true
		c.At[joiner].Dial = []int{0}
		c.Start(joiner)
		c.condition(joiner, health.Syncing, "have signed nothing yet")
		c.Crash(joiner)
	})
}
