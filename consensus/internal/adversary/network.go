package adversary

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// network runs the replicas of a host.Family. It is timely until a script sets its hooks.
type network struct {
	*cluster
	archive
	faulty  campaign.Set
	version uint32 // of the rules

	buildTime, validateTime time.Duration
	latency                 time.Duration // beyond one tick
	singly                  bool          // a replica handles each message before it gets the next
	changeAt                uint64        // the last height of the first epoch; 0 if it does not end
	nextMembers             []consensus.Member

	// said sees each new message of a replica first. What it does not route goes the usual way.
	said func(from *node, m *message)
	// disturb is set while the network is asynchronous, and returns the delay of a direct message.
	// Members then neither relay facts nor catch up by themselves.
	disturb func(from, to *node) time.Duration
	// review may change what is pending, once the observer has handled the messages of a tick.
	review func()

	deceiver   *deceiver // nil without a twin
	pending    []delivery
	repairedAt time.Duration
	decisions  []decision          // of honest nodes
	learnable  map[uint64]decision // the first of a member at each height
	leaders    []leadership
}

// decision is a result of host.Replica.Decision.
type decision struct {
	by     *node
	height uint64
	at     time.Duration
	raw    []byte
}

// leadership is a correct member's report of a round that it has entered.
type leadership struct {
	view
	leader consensus.ID
}

// inspector learns the protocol's messages from the host.
type inspector struct {
	consensus.App
	into *wire.Messages
}

func (i inspector) Inspect(m wire.Messages) { *i.into = m }

func newNetwork(ctx context.Context, c *cluster, weights []consensus.Weight, faultyMembers campaign.Set) *network {
	w := &network{
		cluster: c, faulty: faultyMembers, version: c.traits.Version, buildTime: tick / 2, learnable: map[uint64]decision{},
		archive: archive{byRaw: map[string]*message{}, bodies: map[chain.Hash][]byte{}},
	}
	c.members, c.run = c.weighted(weights), w.runReplica
	for i := range weights {
		n := w.join(ctx, i, correct)
		if faultyMembers.Has(i) {
			n.role = faulty
		}
	}
	return w
}

func (w *network) join(ctx context.Context, member int, r role) *node {
	return w.add(ctx, member, r, simnode.Clock{}, simdisk.Config{})
}

func (w *network) runReplica(ctx context.Context, n *node, c host.Config) (err error) {
	c.App, c.Versions.Floor = &application{network: w, node: n}, w.version
	w.configure(n, &c)
	if w.format.Format == nil {
		_, err = w.Protocol.New(host.Config{Cluster: c.Cluster, App: inspector{into: &w.format}})
		if w.format.Format == nil {
			return fmt.Errorf("the protocol is no host.Family: %w", err)
		}
	}
	if n.honest() {
		w.watch(n, &c)
	} else {
		c.Verify = func([]consensus.Claim) []int { return nil }
	}
	if n.role == twin {
		c.Pace = consensus.Pacemaker{First: tick, Max: tick}
	}
	if n.replica, err = w.Protocol.New(c); err != nil {
		return err
	}
	return n.replica.Run(ctx)
}

// watch connects an honest replica's reports to the oracles.
func (w *network) watch(n *node, c *host.Config) {
	c.Blame = func(_ context.Context, peer string, violation error) {
		if w.isCorrect(consensus.ID(peer)) {
			w.fail(fmt.Errorf("%w: %s by %v: %w", campaign.ErrBanned, peer, n, violation))
		}
	}
	c.Evidence = func(_ context.Context, e host.Evidence) {
		if w.isCorrect(e.Offender) {
			w.fail(fmt.Errorf("%w: %s, %s", ErrAccused, string(e.Offender), e.Place))
		}
	}
	events := c.Events
	c.Events = func(ctx context.Context, e host.Event) {
		if e.Kind == host.EventRound && n.role == correct {
			n.view, n.leads = view{e.Epoch, e.Height, e.Round}, e.Member == c.Self
			w.leaders = append(w.leaders, leadership{n.view, e.Member})
		}
		if events != nil {
			events(ctx, e)
		}
	}
}

func (w *network) isCorrect(id consensus.ID) bool {
	i := slices.IndexFunc(w.members, func(m consensus.Member) bool { return m.ID == id })
	return i >= 0 && !w.faulty.Has(i)
}

func (w *network) record(n *node, d consensus.Decided) {
	w.logf("%v decides height %d", n, d.Height)
	w.agree(n, d.Height, d.Payload)
	x := decision{n, d.Height, w.now, d.Proof}
	if !w.traits.Merges {
		x.raw = slices.Concat(d.Proof, d.Payload)
	}
	w.decisions = append(w.decisions, x)
	if _, known := w.learnable[d.Height]; !known && n.role == correct {
		w.learnable[d.Height] = x
	}
}

// runUntil returns false if the time passes, or the run fails, before done holds.
func (w *network) runUntil(ctx context.Context, limit time.Duration, done func() bool) bool {
	for end := w.now + limit; w.failure == nil && w.now < end; w.step(ctx) {
		if done() {
			return true
		}
	}
	return false
}

// A timely network may take so long, and so many rounds, for a few decisions.
const (
	patience  = 300 * timeout
	roundsMax = 200
)

// reach requires that all running correct members apply a height.
func (w *network) reach(ctx context.Context, height uint64, limit time.Duration, although string) {
	began, events, last := w.now, len(w.events), len(w.leaders)+roundsMax*len(w.members)
	w.runUntil(ctx, limit, func() bool { return w.slowest().height >= height || len(w.leaders) > last })
	n := w.slowest()
	if w.failure != nil || n.height >= height {
		return
	}
	status, err := stm.Query(ctx, n.replica.Status)
	w.fail(err)
	w.events = w.events[:min(len(w.events), events+eventsShown/3)] // the cause lies at the beginning
	w.fail(fmt.Errorf("%w: %v is below height %d after %v, although %s: %s", campaign.ErrNoProgress, n, height, w.now-began, although,
		status.Explain(func(id consensus.ID) string { return string(id) })))
}
