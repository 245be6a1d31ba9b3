package hosted_test

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/light"
)

// certificateList is a source with the certificates from block 1 on.
type certificateList []light.Certificate

func (l certificateList) Certificate(_ context.Context, height chain.BlockNo) (light.Certificate, error) {
	if height == 0 {
		return l[len(l)-1], nil
	}
	if height > chain.BlockNo(len(l)) {
		return light.Certificate{}, light.ErrNotFound
	}
	return l[height-1], nil
}

func (l certificateList) Transition(_ context.Context, after chain.BlockNo) (light.Certificate, error) {
	for _, c := range l {
		if c.Height() > after && len(c.Next) > 0 {
			return c, nil
		}
	}
	return light.Certificate{}, light.ErrNotFound
}

func (c *cluster) certificatesUpTo(last chain.BlockNo) (all certificateList) {
	c.Reach(last+3, 0)
	for height := range last {
		certificate, err := c.Node(0).Certificate(c.Ctx, height+1)
		c.NoError(err)
		all = append(all, certificate)
	}
	return all
}

func TestLightClientRefusesLostBlocks(t *testing.T) {
	simulate(t, sample("tendermint raft", decided+more+" mysticeti bullshark"), func(c *cluster) {
		c.slots(time.Second, 1000)
		c.Start(0, 1, 2, 3)
		c.Reach(2, 0)
		backup := c.Checkpoint(0)
		lost := c.certificatesUpTo(12)
		c.restartInEra(backup, 1)
		restored := c.certificatesUpTo(12)
		verify := func(trust light.Trust, source light.Source, height chain.BlockNo, want error) light.Trust {
			client := c.lightClient(light.Config{Source: source, Trust: &trust})
			_, err := client.Verify(c.Ctx, height)
			c.ErrorIs(err, want, "block %d", height)
			return client.Trust()
		}
		trust := verify(light.GenesisTrust(c.Genesis), lost, 0, nil)
		trust = verify(trust, restored, 10, nil)
		verify(trust, restored[:8], 0, nil) // without a pin, a source may lag
		for _, trust.Pin = range []chain.Tip{{}, trust.Newest} {
			for _, height := range []chain.BlockNo{0, 8, 10, 11} {
				c.Equal(trust, verify(trust, lost, height, light.ErrAbandoned))
				verify(trust, restored, height, nil)
			}
		}
		verify(trust, lost[:8], 0, light.ErrNotFound)
		verify(trust, lost[:8], 8, light.ErrNotFound)
		verify(trust, append(lost[:8:8], restored[8:]...), 8, light.ErrForged)
	})
}

func TestLightClientAdoptsNoLostTransition(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		c.Start(0, 1, 2, 3)
		lost := c.certificatesUpTo(7)
		transition, err := lost.Transition(c.Ctx, 0)
		c.NoError(err)
		trust := light.GenesisTrust(c.Genesis)
		trust.Newest = chain.Tip{BlockNo: 100, Point: chain.Point{Slot: transition.Block.Header.Slot() + 1000}}
		client := c.lightClient(light.Config{Source: lost, Trust: &trust})
		_, err = client.Verify(c.Ctx, 0)
		c.ErrorIs(err, light.ErrAbandoned)
		c.Equal(trust, client.Trust())
	})
}
