package nodes

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// Whole nodes, with sessions, peer scores and mempools, run under the operational faults. The
// members of a genesis are fixed, so there are no membership changes.
func TestCampaign(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, p := range nodeCampaigns() {
		t.Run(name, func(t *testing.T) {
			faults, err := scenario.Seeds(long.Seeds(long.Width(1, 2), 200), p.Run)
			require.NoError(t, err)
			t.Log(faults)
			_, err = scenario.Seeds(long.Seeds(1, 200), p.Quiet(4).Run)
			require.NoError(t, err)
		})
	}
}

func nodeCampaigns() map[string]campaign.Protocol {
	protocol := func(agree agreeing, faultyOneIn int, sizes ...int) campaign.Protocol {
		return campaign.Protocol{
			Sizes: sizes, Tolerates: func(n int) int { return (n - 1) / faultyOneIn },
			Faults:  campaign.AllFaults &^ (campaign.Reconfigurations | campaign.Replacements | campaign.Twins),
			Timeout: time.Second, Bound: 2 * time.Minute,
			New: func(ctx context.Context, c *campaign.Cluster) campaign.System { return newWholeNodes(ctx, c, agree) },
		}
	}
	return map[string]campaign.Protocol{
		"leaders":    protocol(nil, 2, 3, 3, 4, 4, 5, 7),
		"raft":       protocol(raftEngine, 2, 3, 3, 4, 4, 5, 7),
		"tendermint": protocol(tendermintEngine, 3, 4, 4, 4, 4, 5, 7),
	}
}

type numberNode = node.Node[numberState, []byte]

// wholeNodes adapts nodes to the campaign.
type wholeNodes struct {
	*campaign.Cluster
	agree    agreeing // nil: round-robin leaders
	genesis  chain.Genesis
	net      *simnet.Net
	counted  int64 // bytes reported as sent
	running  []*numberNode
	states   []numberState       // the last that each node selected
	sharedAt map[numberBlock]int // length of the longest chain when all nodes first had the block
}

func newWholeNodes(ctx context.Context, c *campaign.Cluster, agree agreeing) campaign.System {
	w := &wholeNodes{
		Cluster: c, agree: agree, running: make([]*numberNode, c.Nodes()), states: make([]numberState, c.Nodes()),
		sharedAt: map[numberBlock]int{},
		genesis:  nodetest.Genesis(env.Now(ctx), c.Nodes()),
		// At the plan's own bandwidth, blocks that cross several links cannot keep up with the client.
		net: simnet.New(simnet.Config{Latency: c.Latency, Jitter: c.Latency, BytesPerSecond: 4 * c.BytesPerSecond, IdleTimeout: 30 * time.Second}),
	}
	w.genesis.Network, w.genesis.SlotLength = "campaign", time.Second/2
	// The memory includes the buffers of the consensus sessions and the last blocks, which they keep for peers.
	return campaign.System{Run: w.run, Down: w.down, Link: w.link, Lose: w.lose, Submit: w.submit, Budget: w.budget, MemoryBytes: 2<<20 + 300*c.PayloadBytes}
}

// budget allows each link three copies of what is decided, and per timeout the client's new
// transactions and some votes of each node.
func (w *wholeNodes) budget(u campaign.Usage) int {
	links := 0
	for _, linked := range w.Peers {
		links += linked.Len()
	}
	return links * (3*u.DecidedBytes + (2+u.Timeouts)*(3*w.PayloadBytes+600*w.Nodes()))
}

func (w *wholeNodes) run(ctx context.Context, in campaign.Incarnation) (err error) {
	i, ledger := in.Node, numberLedger{w.PayloadBytes, w.StateBytes}
	c := node.Config[numberState, []byte]{
		Genesis: w.genesis, K: 500, Ledger: ledger, Store: in.Store, Peers: peers.NewLedger(peers.Config{}),
		Encode: ledger.encode, Decode: ledger.decode, SnapshotEvery: 10, BodyBytesMax: 32 << 10,
	}
	o := hosted.Config{Genesis: w.genesis, Key: keyOf(i), Store: in.Store, Recent: 5}
	if r := in.Edit; r != nil {
		c.SnapshotEvery, c.BodyBytesMax, c.RetryMax = r.IntN(20), 16<<10<<r.IntN(3), time.Second<<r.IntN(4)
		o.Recent, o.Idle = r.IntN(10), time.Duration(r.IntN(3))*time.Second
	}
	if w.agree == nil {
		c.Engine, err = node.RoundRobin(node.RoundRobinConfig{Genesis: o.Genesis, Key: o.Key, Store: o.Store})
	} else {
		c.K = 5
		c.Engine, err = w.agree(o)
	}
	if err != nil {
		return err
	}
	for _, peer := range w.Peers[i].List() {
		c.Dial = append(c.Dial, string(nameOf(peer)))
	}
	c.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
		switch e.Kind {
		case node.Equivocated, node.StoreLost, node.Mismatched:
			w.Fail(fmt.Errorf("%w: node %d reports %v", campaign.ErrBanned, i, e))
		case node.Violated:
			w.Logf("node %d reports %v", i, e)
		}
	}
	if c.Network, err = w.net.Join(ctx, nameOf(i), simnet.NodeConfig{AcceptMax: 1024, Refuse: core.Refusal(ctx, c.Peers)}); err != nil {
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		n, err := node.Start(ctx, s, c)
		if err != nil {
			return err
		}
		w.running[i] = n
		w.Track(i, n)
		s.Go("bans", func(ctx context.Context) error { return w.watchBans(ctx, i, c.Peers) })
		return w.watchChain(ctx, i, n)
	})
}

func (w *wholeNodes) watchBans(ctx context.Context, i int, scores *peers.Ledger) error {
	banned, err := stm.Query(ctx, func(tx *stm.Tx) int {
		for peer := range w.Nodes() {
			if scores.Refused(tx, nameOf(peer)) {
				return peer
			}
		}
		return stm.Retry[int](tx)
	})
	if err == nil {
		w.Banned(i, banned, errors.New("refused by its score"))
	}
	return err
}

func (w *wholeNodes) watchChain(ctx context.Context, i int, n *numberNode) error {
	final := 0
	for _, err := range stm.Watch(ctx, n.Tip) {
		if err != nil {
			return err
		}
		selection, err := stm.Query(ctx, n.Selection)
		if err != nil {
			return err
		}
		w.states[i] = selection.State
		final = w.report(i, final)
	}
	return nil
}

// standing judges a block under round-robin leaders. It is progress when a majority has selected it.
// It is final when all remaining nodes have, and have since outgrown the forks that they left: a
// block that was being forged on one of those may still win.
func (w *wholeNodes) standing(at int, b numberBlock) (progress, final bool) {
	holders, all, lengths := 0, true, []int(nil)
	for j, other := range w.states {
		holds := at < len(other.Blocks) && other.Blocks[at] == b
		if holds {
			holders++
		}
		if !w.Lost(j) {
			all, lengths = all && holds, append(lengths, len(other.Blocks))
		}
	}
	if !all {
		delete(w.sharedAt, b)
	} else if w.sharedAt[b] == 0 {
		w.sharedAt[b] = slices.Max(lengths)
	}
	return 2*holders > w.Nodes(), all && slices.Min(lengths) >= w.sharedAt[b]+3
}

// report tells the oracles of a node's blocks, and returns how many are final. The last of those
// that were final before is reported again, which reveals a rollback.
func (w *wholeNodes) report(i, final int) int {
	s := w.states[i]
	for at := max(final-1, 0); at < len(s.Blocks); at++ {
		b, progress, decided := s.Blocks[at], true, true
		if w.agree == nil && at >= final {
			progress, decided = w.standing(at, b)
		}
		if !progress {
			break
		}
		var transactions [][]byte
		for _, number := range s.Numbers[b.From:b.To] {
			t := binary.BigEndian.AppendUint64(nil, uint64(number))
			transactions = append(transactions, t)
			w.Included(t)
		}
		if decided && at <= final {
			w.Decided(i, uint64(at+1), slices.Concat(b.Hash[:], make([]byte, len(transactions)*w.PayloadBytes)), transactions...)
			final = at + 1
		}
	}
	return final
}

func (w *wholeNodes) submit(ctx context.Context, i int, transaction []byte) error {
	total := w.net.TotalBytesSent() // counted here, since the client only pauses
	w.Sent(int(total - w.counted))
	w.counted = total
	if w.running[i] == nil {
		return errors.New("not started yet")
	}
	_, err := w.running[i].Pool().Submit(ctx, transaction)
	return err
}

// down closes a node's connections, or leaves them half open.
func (w *wholeNodes) down(ctx context.Context, i int) error {
	w.running[i] = nil
	if env.Rand(ctx).IntN(2) == 0 {
		return w.net.Vanish(ctx, nameOf(i))
	}
	return w.net.Drop(ctx, nameOf(i))
}

func (w *wholeNodes) lose(ctx context.Context, from, to int) error {
	return w.net.LoseNext(ctx, nameOf(from), nameOf(to))
}

// link silences a link, and sometimes resets its connection too.
func (w *wholeNodes) link(ctx context.Context, from, to int, up bool) error {
	if up {
		return w.net.Unclog(ctx, nameOf(from), nameOf(to))
	}
	if err := w.net.Clog(ctx, nameOf(from), nameOf(to)); err != nil || env.Rand(ctx).IntN(3) > 0 {
		return err
	}
	return w.net.Cut(ctx, nameOf(from), nameOf(to))
}
