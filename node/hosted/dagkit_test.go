package hosted_test

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

const (
	paddedSenders = 64
	feeAt         = 5 // the place of the fee per byte in a transaction
)

// paddedLedger has unsigned transactions of any size: a sender, a nonce, a fee and padding.
type paddedLedger struct {
	validators []ledger.Validator
	moving     bool // each block changes the stakes
	work       int  // if set, the most transactions in a block
}

type paddedState struct {
	Nonces        [paddedSenders]uint32
	Count, Height uint64
}

func (paddedLedger) Parse(raw []byte) ([]byte, error) { return raw, nil }

func (paddedLedger) Traits(tx []byte) mempool.Traits {
	traits := mempool.Traits{Parts: []string{string(tx[:1])}}
	if len(tx) > feeAt {
		traits.Value = uint64(tx[feeAt])
	}
	return traits
}

func (paddedLedger) Check(s paddedState, tx []byte) (paddedState, error) {
	if binary.BigEndian.Uint32(tx[1:]) != s.Nonces[tx[0]] {
		return s, errors.New("wrong nonce")
	}
	s.Nonces[tx[0]]++
	s.Count++
	return s, nil
}

func (l paddedLedger) Body(_ paddedState, _ chain.Slot, txs [][]byte) (body []byte) {
	for _, tx := range txs[:min(len(txs), cmp.Or(l.work, len(txs)))] {
		body = cbor.AppendBytes(body, tx)
	}
	return body
}

func (paddedLedger) Transactions(b chain.Block) (txs [][]byte, _ error) {
	r := cbor.NewReader("body", b.Body)
	for r.Err() == nil && len(r.Rest()) > 0 {
		txs = append(txs, r.Bytes(chain.BodyBytesMax))
	}
	return txs, r.Err()
}

func (l paddedLedger) Apply(s paddedState, b chain.Block) (paddedState, error) {
	txs, err := l.Transactions(b)
	for i := 0; err == nil && i < len(txs); i++ {
		s, err = l.Check(s, txs[i])
	}
	s.Height++
	return s, err
}

func (l paddedLedger) EpochAt(s paddedState, _ chain.Slot) (ledger.Epoch, bool) {
	e := ledger.Epoch{Validators: slices.Clone(l.validators)}
	if l.moving && s.Height > 0 {
		e.Number = s.Height
		for i := range e.Validators {
			e.Validators[i].Weight = uint64(1000+100*i) + s.Height
		}
	}
	return e, true
}

// paddedPlan describes a network of validators.
type paddedPlan struct {
	protocol   string
	members    int           // default 4
	slot       time.Duration // default 1 s
	latency    time.Duration // default 20 ms
	far        time.Duration // if set, the latency of the first machine that is added
	uplink     int           // bytes per second
	blockBytes int
	moving     bool
	weights    []uint64 // in place of members
	work       int
	seed       uint64
	firstSeed  uint64 // of forDAGs
}

type paddedCluster struct {
	*nodetest.Cluster[paddedState, []byte]
	*require.Assertions
	protocol string
	engine   hosted.Config // the timing and the versions for the next start
	nonces   [paddedSenders]uint32
}

func (p paddedPlan) run(t *testing.T, body func(*paddedCluster)) {
	t.Helper()
	p.latency = cmp.Or(p.latency, 20*time.Millisecond)
	setup := nodetest.Setup{
		Validators: cmp.Or(p.members, len(p.weights), 4), Engine: engineOf(p.protocol), Disk: &simdisk.Config{SyncTime: 2 * time.Millisecond},
		Net:  simnet.Config{Latency: p.latency, Jitter: p.latency / 4},
		Link: simnet.NodeConfig{AcceptMax: 1024, BytesPerSecond: p.uplink},
	}
	if p.far > 0 {
		setup.Net.DelayBetween = func(a, b p2p.PeerID) func(*rand.Rand) time.Duration {
			if added := nodetest.ID(setup.Validators); a != added && b != added {
				return nil
			}
			return func(*rand.Rand) time.Duration { return p.far }
		}
	}
	genesis := nodetest.Genesis(time.Time{}, setup.Validators)
	genesis.Weights = p.weights
	cfg := node.Config[paddedState, []byte]{
		K: 100, BodyBytesMax: p.blockBytes,
		Ledger: paddedLedger{ledger.GenesisEpoch(genesis).Validators, p.moving, p.work},
		Encode: func(s paddedState) iter.Seq[[]byte] {
			raw, _ := binary.Append(nil, binary.BigEndian, s) // its size is fixed
			return slices.Values([][]byte{raw})
		},
		Decode: func(r io.Reader, _ chain.Block) (s paddedState, err error) {
			err = binary.Read(r, binary.BigEndian, &s)
			return s, err
		},
	}
	require.NoError(t, nodetest.Simulate(p.seed, setup, nodetest.Fixed(cfg), func(nodes *nodetest.Cluster[paddedState, []byte]) {
		c := &paddedCluster{Cluster: nodes, Assertions: require.New(nodes), protocol: p.protocol}
		c.Genesis.SlotLength = cmp.Or(p.slot, time.Second)
		c.Genesis.Weights = p.weights
		c.Tune = func(_ int, _ *node.Config[paddedState, []byte], h *hosted.Config) {
			h.Timeout, h.Idle, h.Interval, h.Versions = c.engine.Timeout, c.engine.Idle, c.engine.Interval, c.engine.Versions
		}
		body(c)
	}), "%+v", p)
}

func (c *paddedCluster) state(i int) paddedState { return nodetest.Query(c, c.Node(i).Selection).State }

func (c *paddedCluster) pay(at, sender, size int) error { return c.payFee(at, sender, size, 0) }

func (c *paddedCluster) payFee(at, sender, size int, fee byte) error {
	tx := make([]byte, size)
	tx[0], tx[feeAt] = byte(sender), fee
	binary.BigEndian.PutUint32(tx[1:], c.nonces[sender])
	_, err := c.Node(at).Pool().Submit(c.Ctx, tx)
	if err == nil {
		c.nonces[sender]++
	}
	return err
}

// latencies submits transactions to node 0, one after the other and at different points of a slot. It
// returns the sorted times until their inclusion.
func (c *paddedCluster) latencies(count int) (all []time.Duration) {
	for sender := range count {
		c.Sleep(c.Genesis.SlotLength*time.Duration(37*sender%100)/100 + time.Duration(sender)*7*time.Millisecond)
		began := env.Now(c.Ctx)
		c.NoError(c.pay(0, sender, 8))
		c.Await(0, "inclusion", func(tx *stm.Tx, n *node.Node[paddedState, []byte]) bool {
			return n.Selection(tx).State.Nonces[sender] == c.nonces[sender]
		})
		all = append(all, env.Since(c.Ctx, began).Round(time.Millisecond))
	}
	slices.Sort(all)
	return all
}

// saturate keeps 4 MB pending at the first so many nodes. It returns the included bytes per second, and
// how often each was sent to each other validator.
func (c *paddedCluster) saturate(d time.Duration, size, nodes int) (rate int, copies float64) {
	count, sent := c.state(0).Count, c.Net.TotalBytesSent()
	for end := env.Now(c.Ctx).Add(d); env.Now(c.Ctx).Before(end); c.Sleep(50 * time.Millisecond) {
		for at := range nodes {
			included := c.state(at).Nonces
			for sender := at; sender < paddedSenders; sender += nodes {
				for int(c.nonces[sender]-included[sender]) < 64_000/size && c.pay(at, sender, size) == nil {
				}
			}
		}
	}
	bytes := float64(c.state(0).Count-count) * float64(size)
	return int(bytes / d.Seconds()), float64(c.Net.TotalBytesSent()-sent) / bytes / float64(len(c.At)-1)
}
