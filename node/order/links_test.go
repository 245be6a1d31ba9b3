package order_test

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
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

	*testing.T
	ctx      context.Context
	scope    *registry.Scope
	protocol host.Protocol
	genesis  chain.Genesis
	net      *simnet.Net
	nodes    []*node.Node[int, struct{}]
	received []int // bytes, by node
}

// run runs body once for each protocol, with no node started.
func (w wan) run(t *testing.T, body func(w *wan)) {
	if w.protocols == nil {
		w.protocols = []host.Protocol{tendermint.Protocol(), jolteon.Protocol()}
	}
	for _, p := range w.protocols {
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) {
			w := w
			r := sim.Run(1, func(ctx context.Context) error {
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					w.T, w.ctx, w.scope, w.protocol, w.received = t, ctx, s, p, make([]int, w.validators+w.fullNodes)
					w.net = simnet.New(simnet.Config{Latency: cmp.Or(w.latency, 20*time.Millisecond), Jitter: 5 * time.Millisecond})
					w.genesis = chain.Genesis{Network: "wan", Start: env.Now(ctx).UTC().Truncate(time.Millisecond), SlotLength: time.Second}
					for i := range w.validators {
						public := keyOf(i).Public()
						w.genesis.Keys = append(w.genesis.Keys, public[:])
					}
					body(&w)
					return errDone
				})
			}, sim.StepsMax(50_000_000))
			require.EqualError(t, r.Err, errDone.Error())
		})
	}
}

func (w *wan) must(err error) { require.NoError(aborting{w.T}, err) }

// start starts the next so many nodes.
func (w *wan) start(count int) {
	for range count {
		i := len(w.nodes)
		at, err := w.net.Join(w.ctx, nameOf(i), simnet.NodeConfig{BytesPerSecond: w.uplink, AcceptMax: 1024})
		w.must(err)
		c := node.Config[int, struct{}]{
			Genesis: w.genesis, K: 10, Ledger: filler(w.blockBytes), Store: store.NewMemory(),
			Peers: peers.NewLedger(peers.Config{}), Network: meteredNetwork{at, &w.received[i]},
		}
		for j := range i {
			if w.linked == nil || w.linked(j, i) {
				c.Dial = append(c.Dial, string(nameOf(j)))
			}
		}
		o := hosted.Config{Genesis: w.genesis, Store: c.Store}
		if i < w.validators {
			o.Key = keyOf(i)
		}
		c.Engine, err = hosted.New(w.protocol, o)
		w.must(err)
		n, err := node.Start(w.ctx, w.scope, c)
		w.must(err)
		w.nodes = append(w.nodes, n)
	}
}

func (w *wan) height(i int) int {
	tip, err := stm.Query(w.ctx, w.nodes[i].Tip)
	w.must(err)
	return int(tip.BlockNo)
}

// growth returns the number of blocks that the first node gains in so many slots.
func (w *wan) growth(slots int) int {
	before := w.height(0)
	w.must(env.Sleep(w.ctx, time.Duration(slots)*w.genesis.SlotLength))
	return w.height(0) - before
}

// copies returns all that a node has received, in multiples of its chain.
func (w *wan) copies(i int) float64 {
	return float64(w.received[i]) / float64(w.blockBytes*w.height(i))
}

// expect logs a measurement, and fails unless it meets its target.
func (w *wan) expect(met bool, format string, args ...any) {
	w.Helper()
	if w.Logf(format, args...); !met {
		w.Fail()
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
	n, slots := long.N(7, 16), long.N(9, 90)
	wan{validators: n, blockBytes: 256 << 10, uplink: long.N(520_000, 1_250_000)}.run(t, func(w *wan) {
		w.start(n)
		w.growth(long.N(4, 0))
		blocks := w.growth(slots)
		w.expect(blocks >= long.N(5, 60), "%d blocks in %d s", blocks, slots)
	})
}

// The leader needs 4 s to send a block to both followers, which is several election timeouts.
func TestLinksRaftBlockOutlastsTheElectionTimeout(t *testing.T) {
	wan{validators: 3, blockBytes: 500_000, uplink: 250_000, protocols: []host.Protocol{raft.Protocol()}}.run(t, func(w *wan) {
		w.start(3)
		w.growth(5)
		blocks := w.growth(40)
		w.expect(blocks >= 8, "%d blocks in 40 s", blocks)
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
		began := env.Now(w.ctx)
		w.must(stm.Do(w.ctx, func(tx *stm.Tx) error {
			tx.Check(int(w.nodes[w.validators].Tip(tx).BlockNo) >= behind || env.Reached(tx, began.Add(time.Minute)))
			return nil
		}))
		took, copies := env.Now(w.ctx).Sub(began), w.copies(w.validators)
		w.expect(behind >= long.N(95, 300) && took <= 5*time.Second && copies < 1.25, "%d blocks in %v, %.2f copies", behind, took, copies)
	})
}
