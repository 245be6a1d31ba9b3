package praosengine_test

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/consensus/praos/kes"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/praosengine"
	"github.com/synodkit/synod/stm"
)

const f = 0.5

func phi(share float64) float64 { return 1 - math.Pow(1-f, share) }

// near allows three standard deviations of a binomial count.
func (c *cluster) near(t *testing.T, what string, want float64, count, trials int) {
	got := float64(count) / float64(trials)
	t.Logf("%s: %.3f, formula %.3f", what, got, want)
	c.InDelta(want, got, 3*math.Sqrt(want*(1-want)/float64(trials)), what)
}

func TestGrowthForksAndLatency(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, 5, 100, func(c *cluster) {
		c.startValidators()
		slots, finalized, waited := long.N(250, 3000), 0, 0
		for slot := 1; slot <= slots; slot++ {
			c.pass(1)
			c.agree(0, 1, 2) // also after a slot with several leaders
			if final := nodetest.Query(c, c.Node(0).Selection).Fragment.Anchor(); int(final.BlockNo) > finalized {
				c.Equal(c.k, c.height(0)-int(final.BlockNo))
				finalized, waited = int(final.BlockNo), waited+slot-int(final.Point.Slot)
			}
		}
		made := c.forged(0) + c.forged(1) + c.forged(2)
		c.near(t, "growth", f, c.height(0), slots)
		c.near(t, "orphans", 1-f/(3*phi(1./3)), made-c.height(0), made)
		latency := float64(waited) / float64(finalized)
		t.Logf("slots until final: %.2f, formula %.2f", latency, float64(c.k)/f)
		c.InEpsilon(float64(c.k)/f, latency, 3/math.Sqrt(float64(slots)))
		c.NoError(c.warned(0))
	})
}

// The fork outlasts several epochs, so neither side can forecast the other's stake.
func TestPrivateChainOfAMinorityLoses(t *testing.T) {
	slots := long.N(100, 1500)
	simulate(t, slots, 20, func(c *cluster) {
		c.Part(2)
		c.startValidators()
		c.pass(slots)
		c.near(t, "honest growth", phi(2./3), c.height(0), slots)
		c.near(t, "private growth", phi(1./3), c.height(2), slots)
		private := c.forged(2)
		c.Heal()
		c.pass(10)
		c.agree(0, 1, 2)
		c.LessOrEqual(c.blocksBy(2), c.forged(2)-private)
		c.ErrorContains(c.warned(0), "epochs have 20 slots")
	})
}

func TestBondedKeyLeadsTwoEpochsLater(t *testing.T) {
	simulate(t, 5, 20, func(c *cluster) {
		c.engines[3] = praosengine.Config{Key: key(3), Standby: true}
		c.startValidators()
		c.start(3, 0)
		c.pass(1)
		c.bond(3, 3, 9000)
		c.pass(38)
		c.Zero(c.forged(3))
		c.pass(60)
		c.near(t, "slots led", phi(.75), c.forged(3), 60)
		c.Positive(c.blocksBy(3))
		c.start(4, 0, 3)
		c.pass(3)
		c.agree(0, 1, 2, 3, 4)
	})
}

func TestEquivocationIsSlashed(t *testing.T) {
	simulate(t, 30, 100, func(c *cluster) {
		c.engines[3].Key = key(2)
		c.changes[3] = func(cfg *config) { cfg.Engine.Key = sign.PrivateKey{} } // poses as a full node
		c.Part(3)
		c.startValidators()
		c.start(3, 0)
		c.pass(20)
		c.Heal()
		c.pass(15)
		slashed := slices.DeleteFunc(slices.Clone(nodetest.Query(c, c.Node(1).Selection).State.Stakes()), func(s coin.Stake) bool { return !s.Slashed })
		c.Len(slashed, 1)
		c.Equal(key(2).Public(), slashed[0].Key)
	})
}

func TestValidatorFollowsAfterItsCertificateExpires(t *testing.T) {
	simulate(t, 5, 100, func(c *cluster) {
		params := praos.Params{PeriodSlots: 1, VRFKeys: []sign.PublicKey{key(0).Public(), key(9).Public(), key(2).Public()}}
		hot, saves := kes.NewKey([32]byte{9}), 0
		c.engines[0].Params = params
		c.engines[1] = praosengine.Config{Params: params, Credentials: &praos.Credentials{
			Certificate: praos.Certify(c.Genesis.Hash(), key(1), hot.Public(), 0, 0), VRF: key(9), Key: hot,
			Save: func(context.Context, []byte) error { saves++; return nil },
		}}
		c.start(0)
		c.start(1, 0)
		c.pass(kes.Periods - 1)
		c.NoError(c.warned(1))
		c.Equal(kes.Periods-1, saves)
		c.Positive(c.blocksBy(1))
		c.start(2, 0)
		c.pass(15)
		c.ErrorIs(c.warned(1), praos.ErrCertificate)
		c.Equal(2, nodetest.Query(c, c.Node(1).Health().Stats).Conditions["not_voting"])
		c.ErrorContains(c.warned(2), params.Name(), "other parameters")
		c.agree(0, 1)
	})
}

func TestValidatorWarnsBeforeItsCertificateExpires(t *testing.T) {
	simulate(t, 5, 100, func(c *cluster) {
		const first, periodSlots = 3, 2
		params := praos.Params{PeriodSlots: periodSlots}
		hot := kes.NewKey([32]byte{9})
		c.engines[0].Params = params
		c.engines[1] = praosengine.Config{Params: params, Credentials: &praos.Credentials{
			Certificate: praos.Certify(c.Genesis.Hash(), key(1), hot.Public(), 0, first), VRF: key(1), Key: hot,
			Save: func(context.Context, []byte) error { return nil },
		}}
		expiring := func(i int) health.Condition {
			return nodetest.Query(c, func(tx *stm.Tx) health.Condition {
				found, _ := c.Running(tx, i).Health().Get(tx, "certificate_expiring")
				return found
			})
		}
		c.start(0)
		c.start(1, 0)
		const end = (first + kes.Periods) * periodSlots
		for slot := 1; slot <= end; slot++ {
			c.pass(1)
			c.Zero(expiring(0), "a validator with its own key needs no renewal")
			stats := nodetest.Query(c, func(tx *stm.Tx) health.Stats { return c.Running(tx, 1).Health().Stats(tx) })
			c.Contains(stats.Conditions, "certificate_expiring", "the metric exists before the warning does")
			if slot < end-8*periodSlots || slot == end {
				c.Zero(expiring(1), "slot %d", slot)
				continue
			}
			c.True(expiring(1).Warning, "slot %d", slot)
			c.Contains(expiring(1).Cause, c.Genesis.SlotStart(end).UTC().Format(time.RFC3339))
		}
	})
}

func TestConfigErrors(t *testing.T) {
	for want, engine := range map[string]praosengine.Config{
		"Standby":                        {Key: key(4)},
		"both set":                       {Key: key(0), Credentials: new(praos.Credentials)},
		"PeersMin is -1":                 {PeersMin: -1},
		"ledger's epochs have 100 slots": {Params: praos.Params{EpochSlots: 99}},
	} {
		simulate(t, 5, 100, func(c *cluster) {
			c.engines[0] = engine
			c.start(0)
			c.pass(1)
			c.ErrorContains(c.Ended(0), want)
		})
	}
}
