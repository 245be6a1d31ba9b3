//go:build wide

package tradeoffs

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// counting is a network that counts the messages of the sessions that its node opens.
type counting struct {
	*simnet.Node
	messages *int
}

type countedStream struct {
	p2p.Stream
	messages *int
}

func (n counting) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	stream, err := n.Node.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return countedStream{stream, n.messages}, nil
}

func (s countedStream) Tap() func(*p2p.Session, table.Step) error {
	return func(*p2p.Session, table.Step) error { *s.messages++; return nil }
}

// pace describes how a network has worked off a backlog.
type pace struct {
	took, longest time.Duration // for all blocks, and for one
	stalls        int           // blocks that took a timeout or more
	proposers     int
	messages      int
}

// backlog has 30 blocks of one transaction decided, after some validators have crashed.
func backlog(t *testing.T, protocol string, validators int, crashed ...int) (p pace) {
	plan{protocol: protocol, validators: validators, slot: time.Millisecond}.run(t, func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *config) {
			cfg.BodyBytesMax, cfg.Network = len(bond{}), counting{cfg.Network.(*simnet.Node), &p.messages}
		}
		c.Start(c.All()...)
		c.Reach(0, c.All()...)
		c.Include(0, []byte{0, 0, 1})
		c.Crash(crashed...)
		for p.messages = 0; c.sent < 30; {
			c.bond(0, 0, 1)
		}
		for i := range c.sent {
			took := c.timed(func() {
				c.Await(0, "a block", func(tx *stm.Tx, n *replica) bool { return n.Selection(tx).State.applied[i+1] })
			})
			p.took, p.longest = p.took+took, max(p.longest, took)
			if took >= timeout {
				p.stalls++
			}
		}
		for _, i := range c.All() {
			if !slices.Contains(crashed, i) && nodetest.Query(c, c.Node(i).Forged) > 1 {
				p.proposers++
			}
		}
	})
	t.Logf("%s: %v, at most %v, %d stalls, %d proposers, %d messages", protocol, p.took, p.longest, p.stalls, p.proposers, p.messages)
	return p
}

// One operator of five runs a second copy of its validator, and each copy meets two of the others.
func TestTendermintSurvivesAnOperatorWhoForksRaft(t *testing.T) {
	for protocol, forks := range map[string]bool{"tendermint": false, "raft": true} {
		plan{protocol: protocol, validators: 5}.run(t, func(c *cluster) {
			twin := c.Add()
			twin.Key, twin.ID, twin.Link.Address, twin.Dial = c.At[4].Key, c.At[4].ID, "twin", []int{2, 3}
			c.Part(2, 3, 5)
			c.Start(c.All()...)
			c.Reach(0, 0, 2)
			c.bond(0, 0, 1)
			c.bond(2, 0, 1)
			c.Sleep(10 * timeout)
			c.Equal(forks, min(c.Height(0), c.Height(2)) > 0 && c.Tip(0) != c.Tip(2))
			if !forks {
				c.Crash(4, 5)
				c.Heal()
				c.Agree(1, 0, 1, 2, 3)
			}
		})
	}
}

func TestJolteonDecidesMoreBlocksThanTendermint(t *testing.T) {
	require.Less(t, backlog(t, "jolteon", 4).took, backlog(t, "tendermint", 4).took*3/4)
}

func TestCostOfACrashedValidatorBesideTendermint(t *testing.T) {
	long.SkipUnlessWide(t)
	tendermint := backlog(t, "tendermint", 4, 3)
	require.GreaterOrEqual(t, tendermint.stalls, 7, "each of its turns")
	require.InEpsilon(t, timeout, tendermint.longest, 0.25)

	modSMaRt := backlog(t, "modsmart", 4, 3)
	require.Zero(t, modSMaRt.stalls)
	require.Equal(t, 1, modSMaRt.proposers)

	smartBFT := backlog(t, "smartbft", 4, 3)
	require.Equal(t, 1, smartBFT.stalls)
	require.Equal(t, 3, smartBFT.proposers)

	require.InEpsilon(t, timeout, backlog(t, "icc", 4, 3).longest, 0.25)
	require.Zero(t, backlog(t, "algorand", 4, 3).stalls)
}

func TestSnowmanSendsMoreThanTendermint(t *testing.T) {
	for _, validators := range []int{7, 20}[:long.N(1, 2)] {
		require.Greater(t, backlog(t, "snowman", validators).messages, backlog(t, "tendermint", validators).messages*3/2)
	}
}

func TestLogsSendLessThanTendermint(t *testing.T) {
	tendermint := backlog(t, "tendermint", 5)
	raft, zab, kraft := backlog(t, "raft", 5), backlog(t, "zab", 5), backlog(t, "kraft", 5)
	require.Less(t, max(raft.messages, zab.messages, kraft.messages), tendermint.messages*2/3)
	require.InEpsilon(t, raft.took, zab.took, 0.2)
	require.Greater(t, kraft.took, raft.took)
}

// outage returns by how many blocks the chain and its final part grow while some of five validators
// are down.
func outage(t *testing.T, protocol string, length time.Duration, down ...int) (grown, final chain.BlockNo) {
	plan{protocol: protocol, validators: 5}.run(t, func(c *cluster) {
		c.Tune = func(_ int, _ *config, e *catalog.EngineConfig) {
			e.Timeout, e.Versions.Ceiling = timeout, new(uint32(2)) // Gasper's newest rules take days to leak
		}
		c.Start(c.All()...)
		c.Reach(0, c.All()...)
		c.Include(0, []byte{0, 0, 1})
		c.Crash(down...)
		c.Sleep(timeout)
		before := c.Height(0)
		c.bond(0, 0, 1)
		c.Sleep(length)
		grown, final = c.Height(0)-before, max(nodetest.Query(c, c.Node(0).Finalized).BlockNo, before)-before
	})
	return grown, final
}

func TestProgressWhereTendermintStops(t *testing.T) {
	for _, want := range []struct {
		protocol         string
		down             []int
		grows, finalizes bool
	}{
		{"tendermint", []int{3, 4}, false, false},
		{"raft", []int{3, 4}, true, true},
		{"zab", []int{3, 4}, true, true},
		{"kraft", []int{3, 4}, true, true},
		{"grandpa", []int{3, 4}, true, false},
		{"gasper", []int{3, 4}, true, false},
		{"praos", []int{2, 3, 4}, true, false},
	} {
		grown, final := outage(t, want.protocol, 20*time.Second, want.down...)
		require.Equal(t, []bool{want.grows, want.finalizes}, []bool{grown > 0, final > 0}, want.protocol)
	}
}

func TestGasperRegainsFinalityWhereGrandpaDoesNot(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	for protocol, regains := range map[string]bool{"gasper": true, "grandpa": false} {
		_, final := outage(t, protocol, 20*time.Minute, 3, 4)
		require.Equal(t, regains, final > 0, protocol)
	}
}

func TestRoundRobinFillsTheSlotsThatPraosLeavesEmpty(t *testing.T) {
	roundRobin, _ := outage(t, "leaderschedule", 30*time.Second)
	praos, _ := outage(t, "praos", 30*time.Second)
	require.InDelta(t, 30, int(roundRobin), 1)
	require.InDelta(t, 15, int(praos), 7)
}
