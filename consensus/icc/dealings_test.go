package icc

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim"
)

// Of a total of 1,200, members 0 and 1 are light, and member 2 is just too heavy for that.
var aroundTheLightLimit = []consensus.Weight{1, 99, 100, 1000}

// runWeighted is runNotary for one of the members around the limit.
func runWeighted(t *testing.T, self int, script func(n *notary, dealing func(member int, open ...uint16) []byte)) {
	n := &notary{protocol: newProtocol(threshold.Insecure())}
	dealing := func(member int, open ...uint16) []byte {
		e := ruletest.Epoch(member, aroundTheLightLimit...)
		return ruletest.Fact(dealingPool, member, setupSlot(len(open)), n.holder(e).Deal(open))
	}
	require.NoError(t, ruletest.RunSolo(n.family(), ruletest.Config(ruletest.Epoch(self, aroundTheLightLimit...)), func(s *ruletest.Solo) {
		n.Solo = s
		script(n, dealing)
	}))
}

func TestFurtherDealingsOfALightMemberWait(t *testing.T) {
	runWeighted(t, 0, func(n *notary, dealing func(int, ...uint16) []byte) {
		n.Receive("peer", dealing(1), dealing(1, 3), dealing(2, 3))
		require.True(t, n.Relays(dealing(1)))
		require.False(t, n.Relays(dealing(1, 3)))
		require.True(t, n.Relays(dealing(2, 3)))
		require.Empty(t, n.Blamed, "earlier releases make and relay them")

		// No floor passes the last slot, so a dealing there would wait for good.
		n.Receive("stranger", ruletest.Fact(dealingPool, 1, setupOver, threshold.Sharing("junk")))
		n.requireBlame(t, "32767 open shares")
	})
}

func TestLightMemberDoesNotDealAgain(t *testing.T) {
	for self, dealsAgain := range map[int]bool{1: false, 2: true} {
		runWeighted(t, self, func(n *notary, dealing func(int, ...uint16) []byte) {
			n.Receive("peer", ruletest.Fact(complaintPool, 3, setupSlot(self), struct{}{}))
			require.True(t, n.Relays(dealing(self)))
			require.Equal(t, dealsAgain, n.Relays(dealing(self, 3)), "member %d", self)
		})
	}
}

// dealingFaultily replaces the rule by which one node deals with one that runs at the start of each epoch.
func dealingFaultily(f host.Family[*state], node int, act func(*rule.Tx, *state)) host.Family[*state] {
	table := f.Table
	f.Table = func(e host.Epoch) rule.Table[*state] {
		t := table(e)
		if e.Voting() && e.Members.At(int(e.Self)).ID == assure.ID(node) {
			starts := func(_ *rule.Tx, _ *state, m host.Applied) bool { return m.Restored }
			first := rule.On("fault", starts, func(tx *rule.Tx, s *state, _ host.Applied) { act(tx, s) })
			t.Rules = slices.DeleteFunc(t.Rules, func(r rule.Rule[*state]) bool { return r.Name() == ruleDeal().Name() })
			t.Rules = slices.Insert(t.Rules, 0, first.Keep())
		}
		return t
	}
	return f
}

func (s *subnet) runWith(t *testing.T, f host.Family[*state], members int, test func(context.Context, *assure.Network) error) {
	cluster := assure.Cluster{Protocol: f, Members: members, Configure: func(node int, c *host.Config) {
		c.App, c.Keys, c.Versions.Floor = subnetApp{c.App, c.App.(host.Speculator), s, node}, assure.Keys(node), 2
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return cluster.Run(ctx, test) }).Err)
}

// Stake moves a little in each block, so each epoch inherits the key. Even a heavy member's dealings are of no use then.
func TestNoDealingIsCheckedUnderAnInheritedKey(t *testing.T) {
	const firstChange, changes = 12, 5
	s := &subnet{changes: map[uint64][]consensus.Member{}}
	for height := uint64(firstChange); height < firstChange+changes; height++ {
		s.changes[height] = ruletest.Epoch(0, 1000+consensus.Weight(height), 1000, 1000, 1000).Members.Members()
	}
	s.changes[1] = ruletest.Epoch(0, 1000, 1000, 1000, 1000).Members.Members()
	p, dealt, checked := newProtocol(threshold.Insecure()), 0, 0
	p.dealing = host.Facts("dealing", host.Admission[setupSlot, threshold.Sharing]{
		View: setupSlot.view,
		Check: func(e host.Epoch, f rule.Fact[setupSlot, threshold.Sharing]) error {
			if e.First > firstChange {
				checked++
			}
			return p.checkDealing(e, f)
		},
	})
	family := dealingFaultily(p.family(), 3, func(tx *rule.Tx, s *state) {
		if s.epoch.First > firstChange {
			dealt++
			s.dealings.Say(tx, dealingSlot(s.epoch, 0), s.holder.Deal(nil))
		}
	})
	s.runWith(t, family, 4, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, firstChange+changes+2) })
	require.GreaterOrEqual(t, dealt, changes)
	require.Zero(t, checked)
}

// Just under a third of the weight accuses everybody and deals nothing. That leaves
// out five correct members, who are as heavy as light ones can be.
func TestKeyIsMadeWithoutTheLightDealers(t *testing.T) {
	weights := []consensus.Weight{99, 99, 99, 99, 99, 553, 553, 799}
	s := &subnet{changes: map[uint64][]consensus.Member{1: ruletest.Epoch(0, weights...).Members.Members()}}
	p, hasBeacon := newProtocol(threshold.Insecure()), false
	family := dealingFaultily(p.family(), 7, func(tx *rule.Tx, s *state) {
		for dealer := range setupSlot(s.members) {
			s.complaints.Say(tx, dealer, struct{}{})
		}
	})
	family = dealingFaultily(family, 0, func(tx *rule.Tx, s *state) { // as an earlier release answers the complaint
		s.dealings.Say(tx, dealingSlot(s.epoch, 1), s.holder.Deal([]uint16{7}))
	})
	family.VerifyDecision = func(e host.Epoch, d host.Decide, c host.Certificate) error {
		if x, err := p.decodePackage(d.Proof); err == nil && x.Path[0].Beacon != "" {
			hasBeacon = true
		}
		return p.verifyDecision(e, d, c)
	}
	s.runWith(t, family, len(weights), func(ctx context.Context, n *assure.Network) error {
		for height := uint64(2); height < 40 && !hasBeacon; height++ {
			if err := n.Reach(ctx, height); err != nil {
				return err
			}
		}
		return nil
	})
	require.True(t, hasBeacon)
}
