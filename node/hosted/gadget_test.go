package hosted_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/babeengine"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/praosengine"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
)

const gadgets = "grandpa-babe grandpa-praos grandpa-leaderschedule"

func isGadget(name string) bool { return strings.HasPrefix(name, "grandpa-") }

func gadgetEngine(name string, h hosted.Config) (producer *node.Engine, err error) {
	switch name {
	case "grandpa-babe":
		producer, err = babeengine.New(babeengine.Config{Genesis: h.Genesis, Key: h.Key, Store: h.Store, Standby: h.Standby})
	case "grandpa-praos":
		producer, err = praosengine.New(praosengine.Config{Genesis: h.Genesis, Key: h.Key, Store: h.Store, Standby: h.Standby})
	default:
		producer, err = node.RoundRobin(node.RoundRobinConfig{Genesis: h.Genesis, Key: h.Key, Store: h.Store})
	}
	if err != nil {
		return nil, err
	}
	return hosted.NewGadget(grandpa.Protocol(), producer, h)
}

func (c *cluster) lastFinal(i int) chain.BlockNo {
	return nodetest.Query(c, c.Node(i).Finalized).BlockNo
}

// finalizeSame waits until nodes have finalized a height, and compares their blocks there.
func (c *cluster) finalizeSame(height chain.BlockNo, who ...int) {
	blocks := map[chain.Hash]bool{}
	for _, i := range who {
		c.Await(i, fmt.Sprint("finality of ", height), func(tx *stm.Tx, n *replica) bool { return n.Finalized(tx).BlockNo >= height })
		h, err := c.Node(i).Chain().At(c.Ctx, height)
		c.NoError(err)
		blocks[h.Hash()] = true
	}
	c.Len(blocks, 1)
}

// Two halves build rival chains up to the limit of K, and finalize nothing until they meet again.
func TestGadgetFinalizesEveryProducer(t *testing.T) {
	simulate(t, gadgets, func(c *cluster) {
		c.Start(0, 1, 2, 3)
		c.finalizeSame(2, 0, 1, 2, 3)
		c.Part(0, 1)
		c.Sleep(time.Second)
		final := c.lastFinal(0)
		c.Reach(final+4, 0, 2)
		c.Sleep(time.Duration(long.N(4, 150)) * time.Second)
		c.Equal([]chain.BlockNo{final, final + 4}, []chain.BlockNo{c.lastFinal(0), c.Height(0)})
		_, err := c.Node(0).Certificate(c.Ctx, final+1)
		c.ErrorIs(err, light.ErrNotFound)
		c.Crash(1)
		c.Heal()
		c.Start(1)
		c.finalizeSame(final+5, 0, 1, 2, 3)
		c.Positive(nodetest.Query(c, c.Node(0).Rollbacks) + nodetest.Query(c, c.Node(2).Rollbacks))
		c.Unblamed(0, 1, 2, 3)
	})
}

// The producer ranks all chains of one length alike, so only the voters can end the tie.
func TestGadgetEndsATieAtTheLimit(t *testing.T) {
	simulate(t, "grandpa-leaderschedule", func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:2]
		c.BeforeStart = func(_ int, cfg *config) {
			cfg.Engine.Forks.Compare = func(a, b *chain.Header) int { return int(a.BlockNo()) - int(b.BlockNo()) }
		}
		c.Part(0)
		c.Start(0, 1)
		c.Reach(4, 0, 1)
		c.Heal()
		c.finalizeSame(5, 0, 1)
	})
}

func TestGadgetChangesVotersAndProvesIt(t *testing.T) {
	simulate(t, sample("grandpa-babe", "grandpa-babe grandpa-praos"), func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:1]
		c.Tune = func(i int, _ *config, h *hosted.Config) { h.Key, h.Standby = key(i), true }
		c.Start(0, 1)
		c.finalizeSame(1, 0)
		c.send(0, 1, coin.Transfer{Kind: coin.Bond, Amount: 5000})
		c.Await(1, "new voters", func(tx *stm.Tx, n *replica) bool { s, _ := n.Consensus(tx); return s.Voting })
		c.Crash(0) // the whole of the first set
		c.finalizeSame(c.lastFinal(1)+9, 1)

		verifier, err := light.NewVerifier(grandpa.Protocol(), c.Genesis)
		c.NoError(err)
		change, err := c.Node(1).Transition(c.Ctx, 0)
		c.NoError(err)
		hidden := slices.Concat(change.Proof[:len(change.Proof)-32], make([]byte, 32))
		for _, forged := range []light.Certificate{
			{Block: change.Block, Proof: change.Proof}, {Block: change.Block, Proof: hidden},
			{Block: change.Block, Proof: change.Proof, Next: []ledger.Validator{{Key: key(5).Public(), Weight: 1}}},
		} {
			_, err = verifier.Verify(light.GenesisTrust(c.Genesis), forged)
			c.ErrorIs(err, light.ErrForged)
		}
		c.At[4].Join = true // by a light client, while node 5 replays the justifications
		c.Start(4, 5)
		c.finalizeSame(c.lastFinal(1)+1, 1, 4, 5)
		c.Positive(nodetest.Query(c, c.Node(4).Chain().Base).BlockNo)
		c.Unblamed(1, 4, 5)
	})
}

// emergency leaves validator 0 alone from slot 9 on, by force if it has a delay.
type emergency struct {
	coin.Ledger
	at    *chain.BlockNo // the first block from then on; the chain has no forks
	delay chain.BlockNo
}

func (l emergency) Apply(s coin.State, b chain.Block) (coin.State, error) {
	if b.Header.Slot() >= 9 && *l.at == 0 && l.delay > 0 {
		*l.at = b.Header.BlockNo()
	}
	return l.Ledger.Apply(s, b)
}

func (l emergency) EpochAt(s coin.State, slot chain.Slot) (ledger.Epoch, bool) {
	e, settled := l.Ledger.EpochAt(s, slot)
	if slot >= 9 {
		e.Validators = e.Validators[:1]
	}
	return e, settled
}

func (l emergency) ForcedChange(coin.State) (at, delay chain.BlockNo) { return *l.at, l.delay }

func TestOnlyAForcedChangeReplacesLostVoters(t *testing.T) {
	for _, delay := range []chain.BlockNo{0, 3} {
		simulate(t, sample("grandpa-leaderschedule", gadgets), func(c *cluster) {
			var at chain.BlockNo
			c.Genesis.Keys = c.Genesis.Keys[:2]
			c.Tune = func(_ int, cfg *config, _ *hosted.Config) {
				cfg.K, cfg.Ledger = 16, emergency{cfg.Ledger.(coin.Ledger), &at, delay}
			}
			c.Start(0, 1)
			c.Sleep(3900 * time.Millisecond)
			c.Crash(1)
			stuck := c.lastFinal(0)
			c.Await(0, "the change", func(tx *stm.Tx, n *replica) bool { return n.Tip(tx).Point.Slot >= 9 })
			c.Reach(c.Height(0)+2, 0)
			c.Sleep(time.Second / 2)
			c.Equal(stuck, c.lastFinal(0))
			if delay == 0 {
				c.Reach(c.Height(0)+3, 0)
				c.Equal(stuck, c.lastFinal(0))
				return
			}
			c.finalizeSame(at+4, 0)
			c.Crash(0)
			c.Start(0, 1, 4)
			c.finalizeSame(at+6, 0, 1, 4)
			c.Unblamed(0, 1, 4)
		})
	}
}

func TestGadgetUnderRandomFaults(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	simulate(t, gadgets, func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 12 }
		c.Start(0, 1, 2, 3, 4)
		for r, step := env.Rand(c.Ctx), 0; step < 20; step++ {
			c.Sleep(time.Duration(r.IntN(6000)) * time.Millisecond)
			switch some := r.Perm(5); r.IntN(3) {
			case 0:
				some = some[:1+r.IntN(5)]
				c.Crash(some...)
				c.Start(some...)
			case 1:
				c.Part(some[0], some[1])
			default:
				c.Heal()
			}
		}
		c.Heal()
		c.Sleep(time.Second)
		c.finalizeSame(c.Height(0)+12, 0, 1, 2, 3, 4)
		c.Empty(nodetest.Query(c, c.Node(0).Equivocations))
	})
}

func TestGadgetVoterRejoinsFromACheckpoint(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, sample("grandpa-leaderschedule", gadgets), func(c *cluster) {
		c.Start(0, 1, 2, 3)
		c.finalizeSame(1, 0)
		c.Crash(3)
		cfg := recovery.Config{Genesis: c.Genesis, Key: key(3), Protocol: grandpa.Protocol(), Stopped: env.Now(c.Ctx), ClockSkew: 1}
		rejoin := func() error { return c.Rejoin(3, c.Checkpoint(0), cfg) }
		c.Await(0, "a new block", func(tx *stm.Tx, n *replica) bool { return n.Finalized(tx).Point.Slot >= cfg.SafeSlot() })
		first := c.lastFinal(0)
		c.finalizeSame(first+2, 0)
		c.ErrorIs(rejoin(), recovery.ErrTooOld)
		c.finalizeSame(first+host.BranchMax/2, 0)
		c.finalizeSame(first+host.BranchMax+1, 0)
		c.NoError(rejoin())
		c.Start(3)
		c.Crash(2)
		c.finalizeSame(c.Height(0)+2, 0, 3)
		c.Empty(nodetest.Query(c, c.Node(0).Equivocations))
	})
}

func TestGadgetNeedsAProducer(t *testing.T) {
	_, err := hosted.New(grandpa.Protocol(), hosted.Config{})
	require.ErrorContains(t, err, "use NewGadget")
	_, err = hosted.NewGadget(grandpa.Protocol(), &node.Engine{}, hosted.Config{})
	require.ErrorContains(t, err, "an engine with Forks")
}
