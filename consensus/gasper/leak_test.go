package gasper

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

func (c beaconChain) underVersion(version uint32) beaconChain {
	c.setup.Version = version
	return c
}

// epochsUntilFinality counts from the start of a chain on which only member 0 attests, and which takes
// only the blocks that a full chain does.
func (c beaconChain) epochsUntilFinality() uint64 {
	head, depth := c.extend(c.genesis(), 1, 'a'), uint64(0)
	for slot := uint64(2); slot < 1<<17; slot++ {
		next := c.extend(head, slot, 'a', c.committee(slot-1, head)[0])
		if c.fitsChain(depth, head, next) {
			head, depth = next, depth+1
		}
		if c.justifies(head.State.Leak, memberSet("").with(0)) {
			return slot
		}
	}
	return 0
}

func TestVersion3LeaksAsSlowlyAsALargeQuotient(t *testing.T) {
	standard := chainOf(Config{SlotsPerEpoch: 1}, 2, 101, 99)
	large := chainOf(Config{SlotsPerEpoch: 1, InactivityPenaltyQuotient: 1 << 32}, 2, 101, 99)
	require.InEpsilon(t, 300, standard.underVersion(2).epochsUntilFinality(), 0.05)
	slow := standard.underVersion(3).epochsUntilFinality()
	require.InEpsilon(t, 300*256, slow, 0.05)
	require.Equal(t, large.underVersion(2).epochsUntilFinality(), slow)
}

func TestOnlyTheDefaultQuotientHasVersion3(t *testing.T) {
	for c, want := range map[Config]uint32{{}: 3, {SlotsPerEpoch: 32}: 3, {InactivityPenaltyQuotient: 1 << 32}: 2} {
		require.Equal(t, want, newProtocol(c).family().Traits.Version, "%+v", c)
	}
}

func TestNoOlderBlockFollowsOneOfVersion3(t *testing.T) {
	c := chainOf(Config{}, 4)
	for f, firstBytes := range map[form][2]byte{formPayload: {3, 9}, formEmpty: {4, 10}} {
		for _, x := range []struct {
			parent, child uint32
			valid         bool
		}{{0, 3, true}, {2, 2, true}, {2, 3, true}, {3, 3, true}, {3, 2, false}} {
			parent := c.underVersion(x.parent).extend(c.genesis(), 1, 'a')
			b, _ := c.underVersion(x.child).child(parent, f, 2, nil)
			require.Equal(t, firstBytes[x.child-2], b.Attestations[0])
			require.Equal(t, f, b.form())
			require.Equal(t, x.valid, c.examine(parent, b, never).Status != invalid, "%+v", x)
		}
	}
}

func TestBlockOfVersion3WaitsUnderOlderRules(t *testing.T) {
	c := chainOf(Config{}, 4).underVersion(3)
	e := c.extend(c.genesis(), 1, 'a')
	signed := rule.Fact[uint64, block]{Author: proposer(c.setup, 1), Slot: 1, Value: e.block}
	require.NoError(t, c.admitBlock(c.setup, signed))
	require.ErrorIs(t, c.admitBlock(c.underVersion(2).setup, signed), host.ErrNotYet)
	playOn(t, c.underVersion(2), func(m *member) {
		m.tick(1)
		m.blocks(e)
		assert.Empty(t, sent[host.Validate](m), "nor is it imported if it was fetched")
	})
}

func TestMemberOfVersion2DoesNotBuildOnVersion3(t *testing.T) {
	c := chainOf(Config{}, 4)
	for version, want := range map[uint32]bool{2: true, 3: false} {
		playOn(t, c.underVersion(2), func(m *member) {
			m.tick(2)
			m.receive(query(func(tx *rule.Tx, s *state) {
				assert.Equal(t, want, s.mayExtend(tx, c.underVersion(version).extend(c.genesis(), 1, 'a')))
			}))
		})
	}
}

// A member with two fifths of the weight goes down for 50 epochs.
func TestNetworksLeakSlowlyWithoutACeiling(t *testing.T) {
	for name, x := range map[string]struct {
		founded, later host.VersionConfig
		leaks          bool
	}{
		"new":    {},
		"old":    {founded: host.VersionConfig{Ceiling: new(uint32(0))}},
		"capped": {founded: host.VersionConfig{Ceiling: new(uint32(0))}, later: host.VersionConfig{Ceiling: new(uint32(2))}, leaks: true},
	} {
		versions := x.founded
		c := assure.Cluster{Protocol: withSlots(1), Members: 2, Configure: func(_ int, c *host.Config) {
			c.Members[0].Weight, c.Members[1].Weight, c.Versions = 6, 4, versions
		}}
		simulate(t, c, func(ctx context.Context, n *assure.Network) error {
			assert.NoError(t, n.Reach(ctx, 2))
			versions = x.later
			assert.NoError(t, errors.Join(n.Stop(ctx), n.Start(ctx), n.Reach(ctx, 12), n.Stop(ctx, 1), env.Sleep(ctx, 50*time.Second)))
			s, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return n.Replica(tx, 0).Status(tx) })
			assert.Equal(t, x.leaks, s.Warning != "", name)
			return errors.Join(err, n.Start(ctx, 1), n.Reach(ctx, s.Height+20))
		})
	}
}
