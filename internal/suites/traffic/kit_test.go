//go:build wide

package traffic

import (
	"context"
	"encoding/binary"
	"flag"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simnet"
)

var seed = flag.Uint64("seed", 1, "of the simulations")

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// announcementBytes is the size of an ID and a length below 256.
const announcementBytes = 37

// cluster is a full mesh of validators with one-second slots, 20 ms links and 10 Mbit/s uplinks.
type cluster struct {
	*nodetest.Cluster[nonces, payment]
	*require.Assertions
	next nonces

	messages, bytes map[string]int // sent, by protocol
	announced       int            // transaction IDs
}

func simulate(t *testing.T, protocol string, validators int, body func(c *cluster)) {
	all := builtin.Catalog()
	setup := nodetest.Setup{
		Validators: validators, Engine: all[slices.IndexFunc(all, func(e catalog.Entry) bool { return e.Name == protocol })].Engine,
		Net:  simnet.Config{Latency: 20 * time.Millisecond, Jitter: 5 * time.Millisecond},
		Link: simnet.NodeConfig{BytesPerSecond: 1_250_000, AcceptMax: 1024},
	}
	open := nodetest.Fixed(node.Config[nonces, payment]{
		K: 100, Ledger: book{},
		Encode: func(s nonces) iter.Seq[[]byte] {
			raw, _ := binary.Append(nil, binary.BigEndian, s) // cannot fail for an array
			return slices.Values([][]byte{raw})
		},
		Decode: func(r io.Reader, _ chain.Block) (s nonces, err error) {
			err = binary.Read(r, binary.BigEndian, &s)
			return s, err
		},
	})
	require.NoError(t, nodetest.Simulate(*seed, setup, open, func(nodes *nodetest.Cluster[nonces, payment]) {
		c := &cluster{Cluster: nodes, Assertions: require.New(nodes)}
		c.reset()
		c.BeforeStart = func(_ int, cfg *node.Config[nonces, payment]) { cfg.Network = countedNetwork{cfg.Network, c} }
		body(c)
		c.Unblamed(c.All()...)
	}))
}

func (c *cluster) reset() { c.messages, c.bytes, c.announced = map[string]int{}, map[string]int{}, 0 }

func (c *cluster) boot() {
	c.Start(c.All()...)
	c.Reach(2, c.All()...)
}

func (c *cluster) included() int { return nodetest.Query(c.Network, c.Node(0).Selection).State.total() }

// pay submits an account's next payment at the account's own node.
func (c *cluster) pay(account, size int) chain.Hash {
	c.next[account]++
	return c.Submit(account%len(c.At), newPayment(account, c.next[account]-1, size))
}

const stepsPerSecond = 10

// step submits payments of the next accounts, and waits for the next step.
func (c *cluster) step(count, size int) {
	for range count {
		c.pay(c.next.total()%accounts, size)
	}
	c.Sleep(time.Second / stepsPerSecond)
}

// load submits payments at an even rate.
func (c *cluster) load(seconds, perSecond, size int) {
	for i := range seconds * stepsPerSecond {
		c.step((i+1)*perSecond/stepsPerSecond-i*perSecond/stepsPerSecond, size)
	}
}

// saturate keeps 4 MB of payments pending, for so long and then up to the next block. A measurement
// between two calls thus covers whole blocks.
func (c *cluster) saturate(seconds, size int) {
	refill := func() { c.step(4_000_000/size-c.next.total()+c.included(), size) }
	for range seconds * stepsPerSecond {
		refill()
	}
	for i, before := 0, c.included(); c.included() == before; i++ {
		c.Less(i, 600, "no block follows")
		refill()
	}
}

// drain waits until all payments are in blocks.
func (c *cluster) drain() {
	for i := 0; c.included() < c.next.total(); i++ {
		c.Less(i, 600, "%d of %d payments are included", c.included(), c.next.total())
		c.Sleep(100 * time.Millisecond)
	}
}

// countedNetwork counts both directions of the streams that its node opens.
type countedNetwork struct {
	node.Network
	c *cluster
}

func (n countedNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := n.Network.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return countedStream{s, n.c}, nil
}

type countedStream struct {
	p2p.Stream
	c *cluster
}

func (s countedStream) Tap() func(*p2p.Session, table.Step) error {
	return func(_ *p2p.Session, step table.Step) error {
		s.c.messages[step.Protocol]++
		s.c.bytes[step.Protocol] += step.Bytes
		if step.Name == "ReplyIDs" {
			s.c.announced += step.Bytes / announcementBytes
		}
		return nil
	}
}
