package nodes

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

// filler is a ledger without transactions whose bodies have a given size.
type filler int

func (filler) Parse([]byte) (struct{}, error)             { return struct{}{}, errors.New("no transactions") }
func (filler) Check(n int, _ struct{}) (int, error)       { return n, nil }
func (f filler) Body(int, chain.Slot, []struct{}) []byte  { return make([]byte, f) }
func (filler) Transactions(chain.Block) ([][]byte, error) { return nil, nil }
func (filler) Apply(n int, _ chain.Block) (int, error)    { return n + 1, nil }

// wan is a network of validators, followed by full nodes, on links of limited speed.
type wan struct {
	validators, fullNodes int
	blockBytes, uplink    int
	latency               time.Duration       // one way; default 20 ms
	linked                func(i, j int) bool // asked with i < j; nil: all
	protocols             []host.Protocol     // default: Tendermint and Jolteon

	*nodetest.Cluster[int, struct{}]
	t        *testing.T
	started  int
	received []int // bytes, by node
}

// run runs body once for each protocol, with no node started. The quick form runs the first.
func (w wan) run(t *testing.T, body func(w *wan)) {
	if w.protocols == nil {
		w.protocols = []host.Protocol{tendermint.Protocol(), jolteon.Protocol()}
	}
	for _, p := range w.protocols[:long.Width(1, len(w.protocols))] {
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) {
			w := w
			setup := nodetest.Setup{
				Validators: w.validators, FullNodes: w.fullNodes, Engine: catalog.Of(p, "", nil).Engine,
				Net:  simnet.Config{Latency: cmp.Or(w.latency, 20*time.Millisecond), Jitter: 5 * time.Millisecond},
				Link: simnet.NodeConfig{BytesPerSecond: w.uplink, AcceptMax: 1024},
			}
			open := nodetest.Fixed(node.Config[int, struct{}]{K: 10, Ledger: filler(w.blockBytes)})
			require.NoError(t, nodetest.Simulate(1, setup, open, func(c *nodetest.Cluster[int, struct{}]) {
				w.Cluster, w.t, w.received = c, t, make([]int, len(c.At))
				c.Genesis.Network = "wan"
				c.Topology(func(i, j int) bool { return j < i && (w.linked == nil || w.linked(j, i)) })
				c.BeforeStart = func(i int, cfg *node.Config[int, struct{}]) {
					cfg.Network = meteredNetwork{cfg.Network.(*simnet.Node), &w.received[i]}
				}
				body(&w)
			}))
		})
	}
}

// start starts the next so many nodes.
func (w *wan) start(count int) {
	for range count {
		w.Start(w.started)
		w.Reach(0, w.started)
		w.started++
	}
}

func (w *wan) height(i int) int { return int(w.Height(i)) }

// growth returns the number of blocks that the first node gains in so many slots.
func (w *wan) growth(slots int) int {
	before := w.height(0)
	w.Sleep(time.Duration(slots) * w.Genesis.SlotLength)
	return w.height(0) - before
}

// copies returns all that a node has received, in multiples of its chain.
func (w *wan) copies(i int) float64 {
	return float64(w.received[i]) / float64(w.blockBytes*w.height(i))
}

// expect logs a measurement, and fails unless it meets its target.
func (w *wan) expect(met bool, format string, args ...any) {
	w.t.Helper()
	w.t.Logf(format, args...)
	if !met {
		w.t.Fail()
	}
}

type meteredNetwork struct {
	*simnet.Node
	received *int
}

type meteredStream struct {
	p2p.Stream
	received *int
}

func (s meteredStream) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p)
	*s.received += n
	return n, err
}

func (m meteredNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := m.Node.Open(ctx, peer, protocol)
	return meteredStream{s, m.received}, err
}

func (m meteredNetwork) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := m.Node.Accept(ctx)
	in.Stream = meteredStream{in.Stream, m.received}
	return in, err
}

// At both sizes, a proposer that sent every copy itself would need three slots for a block.
func TestLinksSlowUplinks(t *testing.T) {
	long.SkipUnlessWide(t)
	n, slots := long.N(7, 16), long.N(9, 90)
	wan{validators: n, blockBytes: 256 << 10, uplink: long.N(520_000, 1_250_000)}.run(t, func(w *wan) {
		w.start(n)
		w.growth(long.N(4, 0))
		blocks := w.growth(slots)
		w.expect(blocks >= long.N(5, 60), "%d blocks in %d s", blocks, slots)
	})
}

// The leader needs 4 s to send a block to both followers, which is several election timeouts. The
// review by one of them takes 2 s more.
func TestLinksRaftBlockOutlastsTheElectionTimeout(t *testing.T) {
	wan{validators: 3, blockBytes: 500_000, uplink: 250_000, protocols: []host.Protocol{raft.Protocol()}}.run(t, func(w *wan) {
		w.start(3)
		w.growth(5)
		blocks := w.growth(40)
		w.expect(blocks >= 6, "%d blocks in 40 s", blocks)
	})
}

func TestLinksCopiesOfABlock(t *testing.T) {
	n := long.N(8, 16)
	nearby := func(i, j int) bool { return min(j-i, n-j+i) <= n/4 }
	wan{validators: n, blockBytes: long.N(64, 256) << 10, uplink: 1_250_000, linked: nearby}.run(t, func(w *wan) {
		w.start(n)
		blocks, most := w.growth(long.N(8, 60)), 0.0
		for i := range n {
			most = max(most, w.copies(i))
		}
		w.expect(most <= 2, "at most %.2f copies of %d blocks per node, votes included", most, blocks)
	})
}

func TestLinksSentries(t *testing.T) {
	ownSentry := func(i, j int) bool { return i >= 4 || j == i+4 }
	wan{validators: 4, fullNodes: 4, blockBytes: 2000, linked: ownSentry}.run(t, func(w *wan) {
		w.start(8)
		w.growth(4)
		slots := long.N(10, 120)
		blocks := w.growth(slots)
		w.expect(blocks >= slots*115/120, "%d blocks in %d slots", blocks, slots)
	})
}

func TestLinksCatchUp(t *testing.T) {
	wan{validators: long.N(1, 4), fullNodes: 1, blockBytes: 10_000, latency: 100 * time.Millisecond}.run(t, func(w *wan) {
		w.start(w.validators)
		behind := w.growth(long.N(100, 302))
		w.start(1)
		began := env.Now(w.Ctx)
		w.Reach(chain.BlockNo(behind), w.validators)
		took, copies := env.Since(w.Ctx, began), w.copies(w.validators)
		w.expect(behind >= long.N(95, 300) && took <= 5*time.Second && copies < 1.25, "%d blocks in %v, %.2f copies", behind, took, copies)
	})
}
