package hosted_test

import (
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
)

// restartInEra restores all validators from a backup, and starts them.
func (c *cluster) restartInEra(backup []byte, era uint64) {
	p := protocol(c.name)
	if isGadget(c.name) {
		p = grandpa.Protocol()
	}
	c.Crash(0, 1, 2, 3)
	for i := range validators {
		c.NoError(c.Rejoin(i, backup, recovery.Config{Genesis: c.Genesis, Key: key(i), Protocol: p, Stopped: env.Now(c.Ctx), Unsafe: true, Era: era}))
	}
	c.Start(0, 1, 2, 3)
	c.Reach(0, 0, 1, 2, 3)
}

func (c *cluster) decideMore(blocks chain.BlockNo, who ...int) {
	goal := c.Height(0) + blocks
	for _, i := range who {
		c.Await(i, "finality", func(tx *stm.Tx, n *replica) bool { return n.Finalized(tx).BlockNo >= goal })
	}
}

// precommitsIn returns the votes in a certificate of Tendermint, by the signers' numbers.
func (c *cluster) precommitsIn(certificate light.Certificate) map[int][]byte {
	d, err := tendermint.DecodeDecision(slices.Concat(certificate.Proof, certificate.Block.Bytes()))
	c.NoError(err)
	votes := map[int][]byte{}
	for i, signer := range d.Certificate.Signers {
		votes[signer] = tendermint.Message{
			Kind: tendermint.Precommit, Epoch: d.Epoch, Height: d.Height, Round: d.Round, ValidRound: tendermint.NoRound,
			Value: d.Value(), Author: signer, Signature: d.Certificate.Signatures[i],
		}.Bytes()
	}
	return votes
}

// convicts reports whether two certificates hold evidence against any validator.
func (c *cluster) convicts(e *node.Engine, a, b light.Certificate) bool {
	others := c.precommitsIn(b)
	for signer, vote := range c.precommitsIn(a) {
		for i := range validators {
			if e.VerifyEvidence(ledger.Evidence{Offender: key(i).Public(), First: vote, Second: others[signer]}) == nil {
				return true
			}
		}
	}
	return false
}

func TestSignaturesForLostHeightsDoNotCount(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, test := range []struct {
		rules  uint32
		height chain.BlockNo // of the backup
		eras   []uint64
	}{
		{rules: 2, height: 2, eras: []uint64{1, 2}},
		{rules: 2, height: 0, eras: []uint64{1, 270101}},
		{rules: 1, height: 2, eras: []uint64{1}},
		{rules: 0, height: 2, eras: []uint64{1}},
	} {
		simulate(t, "tendermint", func(c *cluster) {
			c.slots(time.Second, 1000)
			var engine *node.Engine
			c.Tune = func(_ int, _ *config, h *hosted.Config) { h.Versions.Ceiling = &test.rules }
			c.BeforeStart = func(_ int, cfg *config) { engine = cfg.Engine }
			c.Start(0)
			c.Sleep(time.Second)
			backup := c.Checkpoint(0)
			c.Start(1, 2, 3)
			if test.height > 0 {
				c.Reach(test.height, 0)
				backup = c.Checkpoint(0)
			}
			sixth := func() light.Certificate {
				c.Reach(7, 0)
				certificate, err := c.Node(0).Certificate(c.Ctx, 6)
				c.NoError(err)
				return certificate
			}
			lost := []light.Certificate{sixth()}
			for _, era := range test.eras {
				c.restartInEra(backup, era)
				for _, old := range lost {
					_, err := engine.Finality.Verifier.Verify(light.GenesisTrust(c.Genesis), old)
					c.Error(err, "as the target of a state sync")
				}
				for _, old := range lost {
					c.False(c.convicts(engine, old, sixth()))
				}
				lost = append(lost, sixth())
			}
		})
	}
}

// The backup is taken as an epoch begins, which under Gasper is during the handover. Node 4 then replays
// the chain, and node 5 joins by state sync. Both would refuse proposals if they had other leaders.
func TestChainGoesOnThroughASwitchAndTwoRestores(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, bft+moreBFT+" gasper mysticeti bullshark grandpa-babe", func(c *cluster) {
		versions := host.VersionConfig{Ceiling: new(uint32(1))}
		c.Tune = func(_ int, _ *config, h *hosted.Config) { h.Versions = versions }
		changeStake := func(who int) {
			before := c.Status(0).Epoch
			c.send(0, who, coin.Transfer{Kind: coin.Bond, Amount: 100})
			for i := 0; c.Status(0).Epoch == before; i++ {
				c.Less(i, 10_000, "the epoch does not end")
				c.Sleep(20 * time.Millisecond)
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		c.weighs(0, 0, 1000) // the genesis has other weights than the ledger
		c.decideMore(1, 0)
		versions = host.VersionConfig{Ready: 2}
		for i := range validators {
			c.Crash(i)
			c.Start(i)
			c.Sleep(time.Second)
		}
		changeStake(1)
		backup := c.Checkpoint(0)
		for _, era := range []uint64{1, 2} {
			c.decideMore(2, 0)
			c.restartInEra(backup, era)
		}
		changeStake(2)
		c.decideMore(8, 0)
		c.At[5].Join = true
		c.Start(4, 5)
		c.decideMore(4, c.All()...)
		c.Unblamed(c.All()...)
		c.Crash(c.All()...)
		c.Start(c.All()...)
		c.Reach(1, 0)
		c.decideMore(4, c.All()...)
		c.Unblamed(c.All()...)
		for _, i := range c.All() {
			status := c.Status(i)
			c.Equal([]uint64{3, 2, 0}, []uint64{status.Epoch, status.Era, status.Stats.Refused}, "epoch, era and refusals of node %d", i)
			c.Empty(nodetest.Query(c, c.Node(i).Equivocations))
		}
		c.Positive(nodetest.Query(c, c.Node(5).Chain().Base).BlockNo, "it has joined by state sync")
	})
}

func (c *cluster) awaitCondition(i int, kind health.Kind) (found health.Condition) {
	c.Await(i, string(kind), func(tx *stm.Tx, n *replica) bool {
		found, _ = n.Health().Get(tx, kind)
		return found.Kind == kind
	})
	return found
}

// Node 3 is in a later era, either with half of the validators or alone.
func TestDifferentErasAreNamed(t *testing.T) {
	for _, eras := range [][]uint64{{1, 1, 2, 2}, {1, 1, 1, 2}} {
		simulate(t, "tendermint jolteon mysticeti", func(c *cluster) {
			c.Start(0, 1, 2, 3)
			c.Reach(2, 0)
			backup := c.Checkpoint(0)
			c.Crash(0, 1, 2, 3)
			for i, era := range eras {
				c.NoError(c.Rejoin(i, backup, recovery.Config{Genesis: c.Genesis, Key: key(i), Protocol: protocol(c.name), Stopped: env.Now(c.Ctx), Unsafe: true, Era: era}))
			}
			c.Start(0, 1, 2, 3)
			c.Regexp("in era 2, .* of era 1; .*--era", c.awaitCondition(3, health.WrongEra).Error())
			c.Contains(c.Status(3).Explain(nil), "of era 1")
			c.restartInEra(backup, 3)
			c.decideMore(2, 3)
		})
	}
}

func TestFoundersWarnOfAValidatorWithOlderRules(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		c.Tune = func(i int, _ *config, h *hosted.Config) {
			if i == 3 {
				h.Versions.Ceiling = new(uint32(1))
			}
		}
		c.Start(0, 1, 2, 3)
		found := c.awaitCondition(0, health.WrongVersion)
		c.True(found.Warning)
		c.Contains(found.Remedy, "--rules-ceiling 1")
	})
}
