package icc

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// subnet is real replicas and sessions in the simulator, and the packages of their decisions.
type subnet struct {
	*assure.Network
	spares   int
	keys     func(node int) host.Keys
	changes  map[uint64][]consensus.Member // by height
	packages map[uint64]catchUpPackage
	restored []int // the nodes that have started from a snapshot
}

func (s *subnet) run(t *testing.T, scheme *threshold.Scheme, test func(ctx context.Context) error) {
	p := newProtocol(scheme)
	family := p.family()
	s.packages = map[uint64]catchUpPackage{}
	family.VerifyDecision = func(e host.Epoch, d host.Decide, c host.Certificate) error {
		s.packages[d.Height], _ = p.decodePackage(d.Proof)
		return p.verifyDecision(e, d, c)
	}
	cluster := assure.Cluster{Protocol: family, Members: 4, Spares: s.spares, Configure: func(node int, c *host.Config) {
		c.App, c.Keys = subnetApp{c.App, c.App.(host.Speculator), s, node}, s.keys(node)
		c.SnapshotEvery, c.Keep, c.Versions.Floor = 5, 5, 1
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error { s.Network = n; return test(ctx) })
	}).Err)
}

type subnetApp struct {
	consensus.App
	host.Speculator
	subnet *subnet
	node   int
}

func (a subnetApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	_, err := a.App.Apply(ctx, d)
	return consensus.Outcome{Members: a.subnet.changes[d.Height]}, err
}

func (subnetApp) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes("state"), nil
}

func (a subnetApp) RestoreSnapshot(_ context.Context, _ uint64, r io.Reader) error {
	a.subnet.restored = append(a.subnet.restored, a.node)
	_, err := io.ReadAll(r)
	return err
}

func TestOtherMembersGenerateTheirOwnBLSKey(t *testing.T) {
	s := &subnet{
		spares: 1, keys: func(node int) host.Keys { return ruletest.RealKeys(node, 5) },
		changes: map[uint64][]consensus.Member{8: ruletest.Epoch(0, 1, 2, 3, 3, 3).Members.Members()[1:]},
	}
	s.run(t, threshold.BLS(), func(ctx context.Context) error { return s.Reach(ctx, 16) })
	first, second := s.packages[8], s.packages[16]
	require.True(t, threshold.BLS().Verify(newProtocol(nil).decodeKey(host.Epoch{}, first.Key).Sum, threshold.Whole, beaconMessage(ruletest.Epoch(0, 1), 8), string(first.Path[0].Beacon)))
	require.Empty(t, s.packages[9].Key)
	require.Len(t, second.Path[0].Beacon, 48)
	require.NotEqual(t, first.Key, second.Key)
}

// Member 3 misses the key set-up and all decisions up to a snapshot. Then the quorum needs it.
func TestCatchUpPackageRestoresTheKeyShare(t *testing.T) {
	s := &subnet{keys: assure.Keys}
	s.run(t, threshold.Insecure(), func(ctx context.Context) error {
		require.NoError(t, errors.Join(s.Stop(ctx, 3), s.Reach(ctx, 17, 0, 1, 2), s.Stop(ctx, 0), s.Start(ctx, 3), s.Reach(ctx, 22, 1, 2, 3)))
		status, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return s.Replica(tx, 1).Status(tx) })
		require.Contains(t, status.Members[3].Votes, "beacon")
		return err
	})
	require.Equal(t, []int{3}, s.restored)
}

// The last decision is that of a snapshot, and the best block after it commits to an earlier state.
// Member 3 starts from the snapshot, so it cannot accept that block, and the quorum needs it.
func TestHeightEndsWithoutABlockThatOneMemberRefuses(t *testing.T) {
	s := &subnet{keys: assure.Keys}
	s.run(t, threshold.Insecure(), func(ctx context.Context) error {
		return errors.Join(s.Stop(ctx, 3), s.Reach(ctx, 10, 0, 1, 2), s.Stop(ctx, 0), env.Sleep(ctx, time.Second),
			s.Start(ctx, 3), s.Reach(ctx, 11, 1, 2, 3))
	})
	require.Equal(t, []int{3}, s.restored)
}

// refusingApp refuses every payload up to a time.
type refusingApp struct {
	consensus.App
	host.Speculator
	until time.Time
}

func (a refusingApp) ValidateOn(ctx context.Context, _ [][]byte, _ []byte) error {
	if env.Now(ctx).Before(a.until) {
		return errors.New("not now")
	}
	return nil
}

func TestRefusedBlocksAreValidatedAgain(t *testing.T) {
	c := assure.Cluster{Protocol: Spec().Protocol, Members: 4, Configure: func(_ int, c *host.Config) {
		c.App = refusingApp{c.App, c.App.(host.Speculator), c.Slots.Start.Add(10 * time.Second)}
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 2) })
	}).Err)
}

func TestFirstTimeoutOfZero(t *testing.T) {
	c := assure.Cluster{Protocol: Spec().Protocol, Members: 4, Configure: func(_ int, c *host.Config) {
		c.Pace = consensus.Pacemaker{Step: time.Second / 2}
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 2) })
	}).Err)
}

// cheat derives secrets that nobody shares, so all the shares that it deals are wrong.
type cheat struct{ host.Keys }

func (c cheat) Secret(other consensus.ID, purpose []byte) [32]byte {
	return c.Keys.Secret(other+"!", purpose)
}

func TestCheatingDealerCannotPreventTheKey(t *testing.T) {
	s := &subnet{keys: func(node int) host.Keys {
		if node == 0 {
			return cheat{assure.Keys(0)}
		}
		return assure.Keys(node)
	}}
	s.run(t, threshold.Insecure(), func(ctx context.Context) error { return s.Reach(ctx, 15) })
	require.NotEmpty(t, s.packages[15].Path[0].Beacon)
	p, e := newProtocol(threshold.Insecure()), ruletest.Epoch(0, 1, 1, 1, 1)
	key := p.decodeKey(e, s.packages[15].Key)
	parts, err := p.member(e, key.Committee).Parts(key.Sum)
	require.NoError(t, err)
	for _, part := range parts {
		if part.Dealer == 0 {
			require.NotEmpty(t, part.Open)
		} else {
			require.Subset(t, []uint16{0}, part.Open, "a correct dealer has published a correct member's share")
		}
	}
}
