//go:build wide

package growth

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
)

// withheldNetwork gets nothing more in the vote sessions of some peers, whose other sessions go on.
type withheldNetwork struct {
	node.Network
	withholds map[p2p.PeerID]bool
	received  map[p2p.PeerID]int // bytes in vote sessions
}

func (n withheldNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := n.Network.Open(ctx, peer, protocol)
	if err != nil || !strings.Contains(protocol, "consensus-votes") {
		return s, err
	}
	return &withheldStream{s, n, peer}, nil
}

type withheldStream struct {
	p2p.Stream
	network withheldNetwork
	peer    p2p.PeerID
}

func (s withheldStream) Read(b []byte) (int, error) {
	for {
		if n, err := s.Stream.Read(b); err != nil || !s.network.withholds[s.peer] {
			s.network.received[s.peer] += n
			return n, err
		}
	}
}

// Four validators are connected only through three full nodes. They dial two of those, and so
// choose them as relays. Both then withhold all votes.
func TestRelaysThatWithholdStallNoChain(t *testing.T) {
	for _, protocol := range []string{"tendermint", "jolteon", "mysticeti", "bullshark", "icc", "algorand", "grandpa"} {
		if !long.Slow.Runs(protocol, "tendermint", "jolteon") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, 4, application{}, func(c *cluster) {
				c.Genesis.SlotLength = 500 * time.Millisecond // too short for a repair
				c.Add()
				c.Add()
				c.Topology(func(from, to int) bool { return from < 4 && to > 4 || from == 4 && to < 4 })
				withholds := map[p2p.PeerID]bool{}
				received := map[p2p.PeerID]int{}
				c.BeforeStart = func(_ int, cfg *config) { cfg.Network = withheldNetwork{cfg.Network, withholds, received} }
				decidedIn := func(d time.Duration) uint64 {
					clear(received)
					before := c.Status(0).Height
					c.Sleep(d)
					return c.Status(0).Height - before
				}
				c.Start(c.All()...)
				c.Reach(3, c.All()...)
				c.Sleep(2 * time.Second)
				usual := decidedIn(5 * time.Second)
				spare := received[nodetest.ID(4)]
				withholds[nodetest.ID(5)] = true
				withholds[nodetest.ID(6)] = true
				first := decidedIn(5 * time.Second)
				later := decidedIn(5 * time.Second)
				t.Logf("decisions in 5 s: %d, then %d, then %d; bytes from the third: %d, then %d", usual, first, later, spare, received[nodetest.ID(4)])
				require.Positive(c, first)
				require.GreaterOrEqual(c, later, usual-1)
				require.Greater(c, received[nodetest.ID(4)], spare*5/4, "the third full node was a relay all along")
			})
		})
	}
}

// Four validators are connected only through eleven configured full nodes, of which ten withhold.
func TestAStallDoesNotGrowWithThePeersThatWithhold(t *testing.T) {
	const validators = 4
	const withholders = 10
	for _, protocol := range []string{"tendermint", "mysticeti", "algorand", "grandpa"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, validators, application{}, func(c *cluster) {
				for range withholders {
					c.Add()
				}
				for _, m := range c.At {
					m.Link.AcceptMax = 4096
				}
				c.Topology(func(from, to int) bool { return from < validators && to >= validators })
				withholds := map[p2p.PeerID]bool{}
				c.BeforeStart = func(_ int, cfg *config) {
					cfg.Network = withheldNetwork{cfg.Network, withholds, map[p2p.PeerID]int{}}
				}
				c.Start(c.All()...)
				c.Reach(3, 0)
				for i := range withholders {
					withholds[nodetest.ID(validators+i)] = true
				}
				before := c.Status(0).Height
				c.Sleep(6 * time.Second)
				require.GreaterOrEqual(c, c.Status(0).Height, before+3)
			})
		})
	}
}
