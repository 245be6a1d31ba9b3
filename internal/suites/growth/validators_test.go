//go:build wide

package growth

import (
	"context"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
)

// These are counted per node and other validator.
const (
	voteBytes       = "bytes of votes and subscriptions in a block"
	voteMessages    = "messages with votes in ten blocks"
	versionBytes    = "bytes of version lists in a start"
	routeBytes      = "bytes of routes in 30 s"
	routeStartBytes = "bytes of routes in a start"
)

// traffic counts what all nodes send, by session protocol.
type traffic struct{ bytes, messages map[string]int }

func countTraffic(c *cluster) traffic {
	sent := traffic{map[string]int{}, map[string]int{}}
	c.BeforeStart = func(_ int, cfg *config) { cfg.Network = trafficNetwork{cfg.Network, sent} }
	return sent
}

func (t traffic) reset() {
	clear(t.bytes)
	clear(t.messages)
}

func (t traffic) votes() int { return t.bytes["consensus-votes"] + t.bytes["consensus-subscribe"] }

type trafficNetwork struct {
	node.Network
	sent traffic
}

func (n trafficNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := n.Network.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return &trafficStream{s, n.sent}, nil
}

type trafficStream struct {
	p2p.Stream
	sent traffic
}

func (s trafficStream) Tap() func(*p2p.Session, table.Step) error {
	return func(_ *p2p.Session, step table.Step) error {
		s.sent.messages[step.Protocol]++
		s.sent.bytes[step.Protocol] += step.Bytes
		return nil
	}
}

// startSparse starts the validators, with so many random peers each on average, and returns their numbers.
func startSparse(c *cluster, peers int) []int {
	count := len(c.Genesis.Keys)
	validators := c.Except(count)
	for _, i := range validators {
		m := c.At[i]
		m.Link.AcceptMax = 4096
		m.Dial = nil
		for _, gap := range rand.New(rand.NewPCG(1, uint64(i))).Perm((count - 1) / 2)[:peers/2] {
			m.Dial = append(m.Dial, (i+gap+1)%count)
		}
	}
	c.Start(validators...)
	return validators
}

// sparseValidators measures idle validators that are connected to about a third of the others, and to at least two.
func sparseValidators(protocol string) func(*testing.T, int) costs {
	return func(t *testing.T, size int) costs {
		const blocks = 2
		pairs := size * (size - 1)
		cost := costs{}
		simulate(t, protocol, size, application{}, func(c *cluster) {
			sent := countTraffic(c)
			validators := startSparse(c, max(size/3, 2))
			c.Reach(3, validators...)
			cost[versionBytes] = sent.bytes["consensus-versions"] / pairs
			sent.reset()
			c.Reach(3+blocks, validators...)
			cost[voteBytes] = sent.votes() / pairs / blocks
			cost[voteMessages] = 10 * sent.messages["consensus-votes"] / pairs / blocks
			c.Unblamed(validators...)
		})
		return cost
	}
}

// idleMesh measures a full mesh under a protocol with direct messages.
func idleMesh(t *testing.T, size int) (cost costs) {
	simulate(t, "smartbft", size, application{}, func(c *cluster) {
		c.Genesis.SlotLength = time.Minute
		sent := countTraffic(c)
		for _, m := range c.At {
			m.Link.AcceptMax = 4096
		}
		c.Start(c.Except(size)...)
		c.Sleep(5 * time.Second)
		cost = costs{routeStartBytes: sent.bytes["consensus-direct"] / (size * (size - 1))}
		sent.reset()
		c.Sleep(30 * time.Second)
		cost[routeBytes] = sent.bytes["consensus-direct"] / (size * (size - 1))
	})
	return cost
}

func TestManyValidatorsDecideWithSomeDown(t *testing.T) {
	seconds := long.N(4, 16)
	const downEvery = 15
	size := long.N(10, 150)
	peers := long.N(6, 20)
	perSecond := long.N(5, 25)
	app := application{Name: "growth"}
	app.Execute = func(*kvledger.Context, transaction) error { return nil }
	app.Charge = func(*kvledger.Context) error { return nil }
	simulate(t, "tendermint", size, app, func(c *cluster) {
		sent := countTraffic(c)
		c.Reach(2, startSparse(c, peers)...)
		t.Logf("per node: %d bytes of subscriptions in the start", sent.bytes["consensus-subscribe"]/size)
		var up []int
		for i := range size {
			if i%downEvery == 5 {
				c.Crash(i)
			} else {
				up = append(up, i)
			}
		}
		votes := sent.votes()
		first := c.Height(up[0])
		began := env.Now(c.Ctx)
		before := c.Net.TotalBytesSent()
		var included []func(*stm.Tx) bool
		for i := range seconds * perSecond {
			raw, err := app.Sign(kvledger.Envelope{Genesis: c.Genesis.Hash(), Key: nodetest.Key(size + i)}, transaction{})
			c.Must(err)
			at := up[i/perSecond]
			id := c.Submit(at, raw)
			pool := c.Node(at).Pool()
			included = append(included, func(tx *stm.Tx) bool { return pool.Status(tx, id).Stage == mempool.Included })
			if (i+1)%perSecond == 0 {
				c.Sleep(time.Second)
			}
		}
		for _, holds := range included {
			c.Within(10*time.Second, "inclusion", holds)
		}
		c.Agree(first+chain.BlockNo(seconds/2), up...)
		blocks := int(c.Height(up[0]) - first)
		t.Logf("%d transactions in %d blocks and %v", len(included), blocks, env.Since(c.Ctx, began))
		t.Logf("per node and block: %d bytes in vote sessions, %d in all", (sent.votes()-votes)/len(up)/blocks, int(c.Net.TotalBytesSent()-before)/len(up)/blocks)
		t.Logf("per node: %d bytes of version lists since the start", sent.bytes["consensus-versions"]/size)
		runtime.GC()
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		t.Logf("per node: %d kB of heap and stacks", (memory.HeapAlloc+memory.StackInuse)/uint64(len(up))/1000)
	})
}
