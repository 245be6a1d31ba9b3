package healing

import (
	"context"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

// padded is a ledger without transactions, whose blocks have this body from slot paddedFrom on.
type padded []byte

const paddedFrom = 60

func (padded) Parse([]byte) (byte, error)                 { return 0, nil }
func (padded) Check(s int, _ byte) (int, error)           { return s, nil }
func (padded) Apply(s int, _ chain.Block) (int, error)    { return s, nil }
func (padded) Transactions(chain.Block) ([][]byte, error) { return nil, nil }
func (padded) BlockRoot(chain.Block) (chain.Hash, bool)   { return chain.Hash{1}, true }
func (padded) StateRoot(int) chain.Hash                   { return chain.Hash{1} }

func (l padded) Body(_ int, slot chain.Slot, _ []byte) []byte {
	if slot < paddedFrom {
		return nil
	}
	return l
}

func decodeNothing(from io.Reader, _ chain.Block) (int, error) {
	_, err := io.ReadAll(from)
	return 0, err
}

// race describes an honest network whose nodes all prune. Up to three full nodes follow the validators.
type race struct {
	protocol                         string
	validators, k, retain, bodyBytes int
	slot                             time.Duration // default 1 s
}

type racing struct {
	*nodetest.Cluster[int, byte]
	race
}

func (r race) run(t *testing.T, script func(racing)) {
	e, err := builtin.Catalog().Lookup(r.protocol)
	require.NoError(t, err)
	setup := nodetest.Setup{Validators: r.validators, FullNodes: 3, Engine: e.Engine, Net: simnet.Config{Latency: 10 * time.Millisecond}}
	open := nodetest.Fixed(node.Config[int, byte]{
		Ledger: make(padded, r.bodyBytes), K: r.k, Retain: r.retain, SnapshotEvery: 8,
		Encode: func(int) iter.Seq[[]byte] { return slices.Values([][]byte{{0}}) },
		Decode: decodeNothing,
	})
	require.NoError(t, nodetest.Simulate(1, setup, open, func(c *nodetest.Cluster[int, byte]) {
		if r.slot > 0 {
			c.Genesis.SlotLength = r.slot
		}
		script(racing{c, r})
	}))
}

func (c racing) sleepSlots(count int) { c.Sleep(time.Duration(count) * c.Genesis.SlotLength) }

func (c racing) oldest(i int) chain.BlockNo { return nodetest.Query(c, c.Node(i).Chain().Base).BlockNo }

// overtake lets a node get its blocks from one full node, over a link that is slower than the chain.
// The link recovers once that full node has pruned what the slow one lacks.
func (c racing) overtake(slow, bytesPerSlot int) {
	source := c.validators
	c.Topology(func(from, to int) bool {
		if from == slow {
			return to == source
		}
		return to < c.validators && to != slow
	})
	c.Start(c.All()[:max(source, slow)+1]...)
	c.sleepSlots(paddedFrom)
	c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(source), bytesPerSlot*int(time.Second/c.Genesis.SlotLength)))
	c.awaitOvertaken(slow, source)
	c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(source), 0))
}

// awaitOvertaken waits until a source has pruned beyond the tip of a slow node.
func (c racing) awaitOvertaken(slow, source int) {
	for slots := 0; c.oldest(source) <= c.Height(slow)+2; slots += 2 {
		require.Less(c, slots, 10*c.k, "pruning has not overtaken the node")
		c.sleepSlots(2)
	}
}

// requireReturn waits until node i is back on the chain of node 0, which no replay can bring about.
func (c racing) requireReturn(i int, limit time.Duration) {
	for range limit / time.Second {
		c.Sleep(time.Second)
		_, isShared := nodetest.Query(c, c.Node(0).Selection).Lookup(c.Tip(i).Point.Hash)
		if isShared && c.Height(i)+2 >= c.Height(0) {
			return
		}
	}
	c.Errorf("after %v node %d is at block %d of %d, its final block is %d, and it reports %v", limit, i, c.Height(i), c.Height(0),
		nodetest.Query(c, c.Node(i).Finalized).BlockNo, nodetest.Query(c, c.Node(i).Health().Conditions))
}

// The validator's own blocks move its tip and its final block, although it gets nothing.
func TestValidatorOnASlowLinkTakesASnapshot(t *testing.T) {
	for _, test := range []struct {
		name, protocol                string
		slow, bodyBytes, bytesPerSlot int
		slot                          time.Duration
	}{
		{"leaderschedule", "leaderschedule", 3, 4000, 1900, time.Second},
		{"quick slots", "leaderschedule", 3, 4000, 1900, 50 * time.Millisecond},
		{"a full node", "leaderschedule", 5, 4000, 1900, time.Second},
		{"praos", "praos", 3, 8000, 2400, time.Second},
	} {
		if !long.Runs(test.name, "leaderschedule", "quick slots") {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			race{protocol: test.protocol, validators: 4, k: 40, retain: 20, bodyBytes: test.bodyBytes, slot: test.slot}.run(t, func(c racing) {
				c.overtake(test.slow, test.bytesPerSlot)
				c.requireReturn(test.slow, 5*time.Minute)
			})
		})
	}
}

// Here the validator's own blocks move only its tip. The limit is on its side of the link, because a
// source with a slow uplink would be banned for its late votes.
func TestVoterOnASlowLinkTakesASnapshot(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, e := range builtin.Catalog() {
		if !e.FinalityLags() {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			race{protocol: e.Name, validators: 4, k: 40, retain: 20, bodyBytes: 4000}.run(t, func(c racing) {
				link := new(slowLink)
				snapshots := 0
				c.Tune = func(i int, cfg *node.Config[int, byte], _ *catalog.EngineConfig) {
					if i != victim {
						return
					}
					cfg.Network = slowNetwork{cfg.Network, link}
					cfg.Decode = func(from io.Reader, after chain.Block) (int, error) {
						snapshots++
						return decodeNothing(from, after)
					}
				}
				c.Start(c.All()[:c.validators]...)
				c.sleepSlots(paddedFrom)
				link.perByte = 4 * time.Millisecond
				for slots := 0; snapshots == 0; slots++ {
					require.Less(c, slots, 10*c.k, "the validator has taken no snapshot")
					c.sleepSlots(1)
				}
				link.perByte = 0
				c.requireReturn(victim, 5*time.Minute)
			})
		})
	}
}

// The network has the K and the slot of synod init.
func TestValidatorOnASlowLinkTakesASnapshotAtTheDefaultDepth(t *testing.T) {
	if !long.On() {
		t.Skip("runs with -long")
	}
	race{protocol: "leaderschedule", validators: 3, k: 2160, retain: 1000, bodyBytes: 4000}.run(t, func(c racing) {
		c.overtake(2, 1900)
		c.requireReturn(2, 150*time.Minute)
	})
}

// lateHeaders puts only a node's chain-sync sessions on a slowLink.
type lateHeaders struct {
	node.Network
	link *slowLink
}

func (n lateHeaders) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	stream, err := n.Network.Open(ctx, peer, protocol)
	if err != nil || !strings.Contains(protocol, "/chainsync/") {
		return stream, err
	}
	return slowStream{Stream: stream, ctx: env.WithoutCancel(ctx), link: n.link}, nil
}

// One of four leaders runs, so it never gets a block from anybody. Its only follower prunes beyond the
// leader's final block, and for a while does not show which blocks it has.
func TestLoneProducerWithAPruningFollowerGoesOn(t *testing.T) {
	const slots, follower = 240, 4
	race{protocol: "leaderschedule", validators: 4, k: 40, retain: 8, slot: 100 * time.Millisecond}.run(t, func(c racing) {
		link := new(slowLink)
		c.Tune = func(i int, cfg *node.Config[int, byte], _ *catalog.EngineConfig) {
			if i == follower {
				cfg.K = 4
			} else {
				cfg.Network = lateHeaders{cfg.Network, link}
			}
		}
		c.Topology(func(from, to int) bool { return from == 0 && to == follower || from == follower && to == 0 })
		c.Start(0, follower)
		c.sleepSlots(slots)
		link.perByte = time.Second
		c.sleepSlots(slots)
		require.Greater(c, c.oldest(follower), nodetest.Query(c, c.Node(0).Finalized).BlockNo)
		require.GreaterOrEqual(c, int(c.Height(0)), 2*slots/c.validators-2)
		link.perByte = 0
		c.Agree(c.Height(0)+1, 0, follower)
		require.NoError(c, c.At[0].Warned(node.Pruned))
	})
}
