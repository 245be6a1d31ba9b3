package host

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestMemberOffersSnapshotsOnDemandWhereverItsKeyIs(t *testing.T) {
	sign := signingConfig("a").signFunc()
	for key, configure := range map[string]func(*Config){
		"local":    func(*Config) {},
		"external": func(c *Config) { c.Sign, c.Signer = nil, sign },
		"none":     func(c *Config) { c.Sign = nil },
	} {
		d, _ := servingDriver(t)
		configure(&d.config)
		d.config.SnapshotOnDemand = func(*stm.Tx) bool { return true }
		d.exchange.offers = newTopic(d.family, &d.config, "snapshots", offeredMax)
		offer, err := d.ServeSnapshot(t.Context(), "b", numbersRequest(askOffer, 0, 0))
		require.NoError(t, err)
		_, weight := d.exchange.offers.Verify(unevenRotation(t).Set(), offer)
		require.Equal(t, key != "none", weight > 0, key)
		require.Equal(t, key != "none", d.saves.Load(t.Context()).demand.height == 5, key)
	}
}
