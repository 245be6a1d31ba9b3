package healing

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
)

// The nodes of a race with four validators, of which the last is behind sentries.
const (
	hiddenValidator = 3 + iota
	slowSource
	slowSentry
	healthySentry
)

// slowDownSentry starts the network, and then limits the only uplink of slowSentry. Any other sentry
// dials the public validators.
func (c racing) slowDownSentry(bytesPerSlot int, sentries ...int) {
	c.Tune = func(i int, cfg *node.Config[int, byte], _ *catalog.EngineConfig) {
		if slices.Contains(sentries, i) {
			cfg.PrivatePeers = []p2p.PeerID{nodetest.ID(hiddenValidator)}
		}
	}
	c.Topology(func(from, to int) bool {
		switch from {
		case hiddenValidator:
			return slices.Contains(sentries, to)
		case slowSentry:
			return to == slowSource
		}
		return to < hiddenValidator
	})
	c.Start(append(c.All()[:slowSentry], sentries...)...)
	c.sleepSlots(paddedFrom)
	c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(slowSource), bytesPerSlot*int(time.Second/c.Genesis.SlotLength)))
}

// The validator shares its whole chain with the sentry, and its blocks move the sentry's final block.
func TestValidatorBehindASlowSentryTakesASnapshot(t *testing.T) {
	for _, test := range []struct {
		name, protocol          string
		bodyBytes, bytesPerSlot int
		slot                    time.Duration
		staysSlowFor            int // slots, after pruning has overtaken the sentry
	}{
		{"quick slots", "leaderschedule", 4000, 1900, 250 * time.Millisecond, 0},
		{"the link stays slow", "leaderschedule", 4000, 1900, time.Second, 300},
		// A link that is scaled down to smaller blocks is too slow for a handshake, and the source bans the sentry.
		{"praos", "praos", 32000, 7500, time.Second, 100},
	} {
		if !long.Runs(test.name, "quick slots") {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			race{protocol: test.protocol, validators: 4, k: 40, retain: 20, bodyBytes: test.bodyBytes, slot: test.slot}.run(t, func(c racing) {
				c.slowDownSentry(test.bytesPerSlot, slowSentry)
				c.awaitOvertaken(slowSentry, slowSource)
				c.sleepSlots(test.staysSlowFor)
				c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(slowSource), 0))
				c.requireReturn(hiddenValidator, 5*time.Minute)
			})
		})
	}
}

// The slow sentry starts again after pruning has overtaken it, and the validator must miss no slot.
func TestValidatorWithOneHealthySentryGoesOn(t *testing.T) {
	long.SkipUnlessWide(t)
	race{protocol: "leaderschedule", validators: 4, k: 40, retain: 20, bodyBytes: 4000}.run(t, func(c racing) {
		c.slowDownSentry(1900, slowSentry, healthySentry)
		before := c.Height(0)
		c.Stop(slowSentry)
		c.sleepSlots(2 * c.k)
		c.Start(slowSentry)
		c.sleepSlots(2 * c.k)
		require.GreaterOrEqual(c, int(c.Height(0)-before), 4*c.k-1)
		c.requireReturn(slowSentry, time.Minute)
	})
}
