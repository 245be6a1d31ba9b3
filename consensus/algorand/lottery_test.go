package algorand

import (
	"bytes"
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// atVersion returns rules that run at most a version, whatever the host has switched to.
func atVersion(f host.Family[*state], version func(rule.Peer) uint32) host.Family[*state] {
	table := f.Table
	f.Table = func(e host.Epoch) rule.Table[*state] { e.Version = version(e.Self); return table(e) }
	return f
}

type restaking struct {
	consensus.App
	after func(height uint64) []consensus.Member
}

func (a restaking) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	_, err := a.App.Apply(ctx, d)
	return consensus.Outcome{Members: a.after(d.Height)}, err
}

// grinder is member 3, with a tenth of the stake. After each block it adds the few units that give it the
// best priority under the running version. It knows only the chain and its own key.
type grinder struct {
	*protocol
	version uint32
	chosen  map[uint64][]consensus.Member // by the height that they follow
	made    int
}

func (*grinder) epoch(more consensus.Weight) host.Epoch {
	return ruletest.Epoch(3, 3e7, 3e7, 3e7, 1e7+more)
}

func (g *grinder) choose(d decided) {
	height, best := d.Seeds.Round, []byte{255}
	if d.Value.Proposer == 3 {
		g.made++
	}
	for more := range consensus.Weight(50) {
		e := g.epoch(50*consensus.Weight(height) + more)
		e.First, e.Seed = height+1, chain.HashOf([]byte{39: byte(height), 47: byte(height + 1)})
		q := firstSeeds(e).tickets()
		if g.version > 0 {
			q = lotteryAfter(e, d).tickets(e, q.seeds, 0)
		}
		if x := g.propose(e, q, slot{Round: e.First}, value{}); x.Credential.Seats > 0 && bytes.Compare(x.Priority[:], best) < 0 {
			best, g.chosen[height] = x.Priority[:], e.Members.Members()
		} else if more == 0 {
			g.chosen[height] = e.Members.Members()
		}
	}
}

func TestStakeDoesNotPickTheSeed(t *testing.T) {
	for version, want := range []int{12, 0} {
		g := &grinder{protocol: newProtocol(DefaultParams()), version: uint32(version), chosen: map[uint64][]consensus.Member{}}
		family := atVersion(g.family(), func(rule.Peer) uint32 { return g.version })
		family.VerifyDecision = func(e host.Epoch, d host.Decide, c host.Certificate) error {
			if x, err := g.decodeProof(d.Proof); err == nil && g.chosen[d.Height] == nil {
				g.choose(x)
			}
			return g.verifyDecision(e, d, c)
		}
		cluster := assure.Cluster{Protocol: family, Members: 4, Configure: func(_ int, c *host.Config) {
			c.Members, c.Versions.Floor = g.epoch(0).Members.Members(), 1
			c.App = restaking{c.App, func(height uint64) []consensus.Member { return g.chosen[height] }}
		}}
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 12) })
		}).Err)
		require.InDelta(t, want, g.made, 4, "of 12 blocks under version %d", version)
	}
}

func TestMovedStakeDrawsOnlyAfterTheLookback(t *testing.T) {
	l, e := newLottery(ruletest.Epoch(0, 50, 40, 10), 1), ruletest.Epoch(0, 50, 30, 15, 5)
	for l.Seeds.Round < 2*stakeRefreshRounds {
		require.Equal(t, []uint64{50, 30, 10, 0}, l.tickets(e, seeds{}, 0).stakes)
		l = lotteryAfter(e, decided{Lottery: &l})
	}
	require.Equal(t, []uint64{50, 30, 15, 5}, l.tickets(e, seeds{}, 0).stakes)
	require.Nil(t, l.tickets(e, seeds{}, 1).stakes)
	require.Nil(t, l.tickets(ruletest.Epoch(0, 1, 1, 1, 1, 100), seeds{}, 0).stakes, "a remnant would make all blocks")
}

// Three of four stall under version 0, since their committees lack seats. They switch one by one.
func TestLargeStakesResumeWithOneMemberDown(t *testing.T) {
	var versions [5]uint32
	family := atVersion(newProtocol(DefaultParams()).family(), func(self rule.Peer) uint32 { return versions[self] })
	cluster := assure.Cluster{Protocol: family, Members: 4, Configure: func(_ int, c *host.Config) {
		c.Members, c.Versions.Floor = ruletest.Epoch(0, 2e6, 2e6, 3e6, 3e6).Members.Members(), 1
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			err := errors.Join(n.Reach(ctx, 1), n.Stop(ctx, 3))
			require.ErrorIs(t, n.Reach(ctx, 3, 0), assure.ErrNoProgress)
			for node := range 3 {
				versions[node] = 1
				err = errors.Join(err, n.Stop(ctx, node), n.Start(ctx, node), env.Sleep(ctx, time.Second))
			}
			return errors.Join(err, n.Reach(ctx, 8, 0, 1, 2))
		})
	}).Err)
}

// While versions mix, a sampled bundle can contradict one by weight only with the seats of the third that
// is not in that, and of a Byzantine fifth. A late bundle is for a staged value, and contradicts nothing.
func TestMixedBundlesRarelyConflict(t *testing.T) {
	p := DefaultParams()
	for _, s := range []step{soft, cert, next, redo, down} {
		mean, needed := float64(p.committee(s).Size)*(1./3+1./5), float64(p.committee(s).Threshold)
		require.Less(t, (needed-mean-needed*math.Log(needed/mean))/math.Ln2, -77., "the Chernoff bound of step %v, in bits", s)
	}
}

func TestCertificateByWeight(t *testing.T) {
	p, e := newProtocol(DefaultParams()), ruletest.Epoch(0, 1e6, 1e6, 1e6, 1e6)
	body, l, forged := ruletest.Body(1, chain.Hash{}, "x"), newLottery(e, 1), newLottery(ruletest.Epoch(0, 1), 1)
	v := value{Body: chain.HashOf(body), Basis: l.basis(firstSeeds(e))}
	by := func(member int, s step) []byte { return ruletest.Fact(1, member, slot{1, 0, s}, vote{Value: v}) }
	require.NoError(t, ruletest.RunSolo(p.family(), ruletest.Config(e), func(s *ruletest.Solo) {
		learn := func(l *lottery, votes ...[]byte) {
			ruletest.Learn[slot, vote](s, 1, body, p.encodeProof(decided{proof{0, v, firstSeeds(e)}, l}), votes...)
		}
		learn(&l, by(1, cert), by(2, cert))
		learn(&l, by(1, cert), by(2, cert), by(3, soft))
		learn(&forged, by(1, cert), by(2, cert), by(3, cert))
		learn(nil, by(1, cert), by(2, cert), by(3, cert))
		require.Len(t, s.Blamed, 4)
		learn(&l, by(1, cert), by(2, cert), by(3, cert))
		require.EqualValues(t, 1, s.Status().Height)
	}))
}

// A member with a twentieth of the stake moves it to its luckiest key in each round.
func TestNewStakeGivesNoChoiceOfLuckyKeys(t *testing.T) {
	const correct, keys, rounds = 3, 60, 100
	p := newProtocol(DefaultParams())
	epoch := func(each consensus.Weight, faulty int) host.Epoch {
		members := []consensus.Member{{ID: assure.ID(faulty), Weight: each * 3 / 19}}
		for i := range correct {
			members = append(members, consensus.Member{ID: assure.ID(i), Weight: each})
		}
		set, err := consensus.NewSet(members...)
		require.NoError(t, err)
		return host.Epoch{First: 1, Members: set, Version: 2, Strict: true}
	}
	for _, growth := range []consensus.Weight{1, 3} {
		l, won := newLottery(epoch(19_000, correct), 1), 0
		for round := uint64(1); round <= rounds; round++ {
			best, winner := proposal{}, -1
			for i := range correct + keys { // the seed is known two rounds ahead, so it can try each key
				e := epoch(19_000*growth, max(i, correct))
				self, _ := e.Members.Index(assure.ID(i))
				e.Self, e.Keys = rule.Peer(self), assure.Keys(i)
				x := p.proposeNew(e, l.tickets(e, seeds{}, 0), slot{Round: round}, chain.Hash{1})
				if x.Credential.Seats > 0 && (winner < 0 || bytes.Compare(x.Priority[:], best.Priority[:]) < 0) {
					best, winner = x, i
				}
			}
			if winner >= correct {
				won++
			}
			l = lotteryAfter(epoch(19_000*growth, max(winner, correct)), decided{proof{Value: best.Value}, &l})
		}
		t.Logf("stake times %d: it wins %d of %d rounds", growth, won, rounds)
		require.LessOrEqual(t, won, 12)
	}
}
