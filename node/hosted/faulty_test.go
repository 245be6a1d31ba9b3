package hosted_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

const defaultTimeout = 2 * time.Second

func (c *cluster) staysQuiet() {
	c.Sleep(20 * defaultTimeout)
	height := c.Height(0)
	c.Sleep(20 * defaultTimeout)
	c.Equal(height, c.Height(0), "the chain must become quiet again")
}

// backdate has the leader of a chain that has been quiet for twelve timeouts propose with an old time.
func (c *cluster) backdate(rules host.VersionConfig, arm func(*misdater)) {
	c.Tune = func(_ int, _ *config, h *hosted.Config) {
		h.Idle = time.Hour
		h.Versions = rules
	}
	byKey := map[string]*misdater{}
	for i := range validators {
		byKey[key(i).Public().String()] = c.misdater(i)
	}
	c.Start(0, 1, 2, 3)
	c.Reach(0, 0)
	c.Sleep(time.Second)
	c.send(0, 0, coin.Transfer{To: address(1), Amount: 1})
	c.Sleep(12 * defaultTimeout)
	status := c.Status(0)
	m := byKey[status.Members[max(status.Leader, 0)].Key]
	arm(m)
	began := env.Now(c.Ctx)
	m.active.Store(c.Ctx, true)
	var slot chain.Slot
	c.Await(0, "a block with all its transactions", func(tx *stm.Tx, n *replica) bool {
		slot = n.Tip(tx).Point.Slot
		return uint64(n.Tip(tx).BlockNo) > status.Height && n.Selection(tx).State.Account(address(9)).Balance == uint64(len(m.txs))
	})
	m.active.Store(c.Ctx, false)
	c.NotNil(m.payload, "it has proposed")
	c.Less(began.Sub(c.Genesis.SlotStart(slot)), defaultTimeout)
	c.staysQuiet()
}

func TestBackdatedBlockLoses(t *testing.T) {
	simulate(t, bft+moreBFT, func(c *cluster) {
		c.backdate(host.VersionConfig{}, func(m *misdater) { m.mute = c.name == "tendermint" })
	})
}

func TestBackdatedBatchesSetNoTime(t *testing.T) {
	simulate(t, "mysticeti bullshark", func(c *cluster) { c.backdate(host.VersionConfig{}, func(*misdater) {}) })
}

// Under version 0 each leader closes a block, which need not have a new batch of any other validator.
func TestBackdatedTransactionsWait(t *testing.T) {
	simulate(t, "mysticeti bullshark", func(c *cluster) {
		payment := coin.Sign(key(1), c.Genesis.Hash(), coin.Transfer{To: address(9), Amount: 1, Fee: 1})
		c.backdate(host.VersionConfig{Ceiling: new(uint32(0))}, func(m *misdater) { m.txs = [][]byte{payment.Bytes()} })
	})
}

// Each proposal is stale when it arrives.
func TestChainBecomesQuietOnSlowLinks(t *testing.T) {
	simulate(t, "jolteon tendermint snowman mysticeti bullshark", func(c *cluster) {
		c.Net = simnet.New(simnet.Config{Latency: 900 * time.Millisecond, Jitter: 100 * time.Millisecond})
		c.slots(100*time.Millisecond, 10_000)
		c.Timeout = 5 * time.Minute
		c.Tune = func(_ int, _ *config, h *hosted.Config) {
			h.Idle = time.Hour
			h.Timeout = 250 * time.Millisecond
		}
		c.Start(0, 1, 2, 3)
		c.Sleep(30 * time.Second)
		c.send(0, 0, coin.Transfer{To: address(1), Amount: 1})
		c.Sleep(time.Minute)
		c.staysQuiet()
	})
}

const farAhead = 1 << 20 // slots

// punctual fails on a block from the far future.
type punctual struct{ coin.Ledger }

func (l punctual) Apply(s coin.State, b chain.Block) (coin.State, error) {
	if b.Header.Slot() > farAhead {
		return s, ledger.ErrLocal
	}
	return l.Ledger.Apply(s, b)
}

func TestBlockFromTheFutureIsNotExecuted(t *testing.T) {
	simulate(t, "tendermint gasper", func(c *cluster) {
		c.Tune = func(i int, cfg *config, _ *hosted.Config) {
			if i != 3 {
				cfg.Ledger = punctual{cfg.Ledger.(coin.Ledger)}
			}
		}
		m := c.misdater(3)
		m.skip = farAhead
		m.active.Store(c.Ctx, true)
		c.Start(0, 1, 2, 3, 4)
		c.Reach(8, 0, 1, 2, 4)
		c.NotNil(m.payload, "it has proposed")
	})
}

func TestFullNodeSelectsNoBlockFromTheFuture(t *testing.T) {
	simulate(t, "gasper", func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
		m := c.misdater(3)
		m.skip = 600
		m.active.Store(c.Ctx, true)
		c.Start(0, 1, 2, 3, 4)
		for range 30 {
			c.Sleep(time.Second / 2)
			c.Less(c.Tip(4).Point.Slot, m.skip)
		}
		c.NotNil(m.payload, "it has proposed")
	})
}

// The first evidence fits no transaction, and the ledger refuses the second at first.
func TestEvidenceWithoutEffectGivesNoImmunity(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		verdict := errors.New("not now")
		var tree *node.Tree
		c.BeforeStart = func(i int, cfg *config) {
			cfg.Engine.VerifyEvidence = func(ledger.Evidence) error { return verdict }
			run := cfg.Engine.Run
			cfg.Engine.Run = func(ctx context.Context, t *node.Tree) error {
				tree = t
				return run(ctx, t)
			}
		}
		c.Start(0, 1, 2)
		c.Reach(1, 0)
		slashes := func(size int) bool {
			c.NoError(tree.Accuse(c.Ctx, &node.Equivocation{Key: key(3).Public(), First: make([]byte, size), Second: []byte{1}}))
			c.Sleep(4 * defaultTimeout)
			return nodetest.Query(c, c.Node(0).Selection).State.Stakes()[3].Slashed
		}
		c.False(slashes(65 << 10))
		c.False(slashes(40 << 10))
		verdict = nil
		c.True(slashes(65 << 10))
	})
}

func TestLeakIsAHealthWarning(t *testing.T) {
	simulate(t, "gasper", func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
		c.Genesis.Weights = []uint64{30, 30, 20, 20}
		warns := func(want bool) {
			c.Await(0, "the condition", func(tx *stm.Tx, n *replica) bool {
				condition, _ := n.Health().Get(tx, health.Weakened)
				return condition.Warning == want
			})
		}
		c.Start(0, 1)
		warns(true)
		c.Start(2, 3)
		warns(false)
	})
}
