package adversary

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/store"
)

// What a run can find, besides the errors of package campaign.
var (
	ErrInvalid = errors.New("assure: invalid decision")
	ErrAccused = errors.New("assure: a correct member has contradicted itself")
	ErrForged  = errors.New("assure: an invalid proof verifies")
	ErrQuorum  = errors.New("assure: too little weight counts as a quorum")
	ErrDeposed = errors.New("assure: faulty members have deposed a correct leader")
)

const (
	timeout = time.Second  // of the first round
	tick    = timeout / 20 // the delay of a timely message

	eventsShown = 200
)

// Subject is a protocol under test.
type Subject struct {
	Protocol     host.Protocol
	FixedMembers bool

	// Identity returns a member's keys, a first timeout of one second, and slots from start on.
	Identity func(member int, start time.Time) host.Config

	// Configure, if set, may change the rest of a configuration. Members stay as the run has drawn them.
	Configure func(member int, c *host.Config)
}

type role int

const (
	correct role = iota
	faulty
	twin
	observer
)

// node is one machine through all its restarts.
type node struct {
	*simcluster.Machine
	number, member int
	role           role

	config  host.Config
	replica *host.Replica // nil while it is down
	height  uint64        // applied
	cursor  uint64        // in its feed
	view    view          // entered last
	leads   bool          // that view
}

// String names the node in a report, and as a peer.
func (n *node) String() string {
	return fmt.Sprint([...]string{"member ", "faulty ", "twin of ", "observer "}[n.role], n.member)
}

func (n *node) honest() bool { return n.role == correct || n.role == observer }

// cluster is the nodes of one run, what they have decided, and its first failure.
type cluster struct {
	Subject
	traits host.Traits
	rand   *rand.Rand
	began  time.Time
	now    time.Duration // since began, at the last tick

	members []consensus.Member
	nodes   []*node                                         // the members first
	run     func(context.Context, *node, host.Config) error // one incarnation

	values  map[uint64]decided
	top     uint64
	events  []event
	failure error
}

type decided struct {
	by    *node
	value []byte
}

// event is formatted only if the run fails.
type event struct {
	at     time.Duration
	format string
	args   []any
}

// simulate runs a script, which reports through cluster.fail.
func (s Subject) simulate(seed uint64, script func(context.Context, *cluster)) *sim.Report {
	return sim.Run(seed, func(ctx context.Context) error {
		c := &cluster{Subject: s, rand: rand.New(rand.NewPCG(seed, 0x616476)), began: env.Now(ctx), values: map[uint64]decided{}}
		_, c.traits = s.Protocol.Describe()
		script(ctx, c)
		for _, n := range c.nodes {
			c.stop(ctx, n)
		}
		return c.report()
	})
}

func (c *cluster) report() error {
	if c.failure == nil {
		return nil
	}
	var text strings.Builder
	for i, m := range c.members {
		fmt.Fprintf(&text, "%v weighs %d; ", c.nodes[i], m.Weight)
	}
	shown := c.events[max(len(c.events)-eventsShown, 0):]
	fmt.Fprintf(&text, "the last %d of %d events:", len(shown), len(c.events))
	for _, e := range shown {
		fmt.Fprintf(&text, "\n%10v  %.200s", e.at, fmt.Sprintf(e.format, e.args...))
	}
	return fmt.Errorf("%w\n%s", c.failure, text.String())
}

func (c *cluster) fail(err error) { c.failure = cmp.Or(c.failure, err) }

func (c *cluster) logf(format string, args ...any) {
	if c.failure == nil {
		c.events = append(c.events, event{c.now, format, args})
	}
}

func (c *cluster) oneIn(n int) bool { return n > 0 && c.rand.IntN(n) == 0 }

func (c *cluster) upTo(d time.Duration) time.Duration {
	return time.Duration(c.rand.Int64N(int64(d/tick))+1) * tick
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func (c *cluster) weighted(weights []consensus.Weight) (members []consensus.Member) {
	for i, w := range weights {
		members = append(members, consensus.Member{ID: c.Identity(i, c.began).Self, Weight: w})
	}
	return members
}

func (c *cluster) add(ctx context.Context, member int, r role, clock simnode.Clock, disk simdisk.Config) *node {
	n := &node{number: len(c.nodes), member: member, role: r}
	n.Machine = simcluster.NewMachine(ctx, simcluster.Config{Name: n.String(), Clock: clock, Disk: disk})
	c.nodes = append(c.nodes, n)
	return n
}

// start boots those of the nodes that are down.
func (c *cluster) start(ctx context.Context, nodes ...*node) {
	for _, n := range nodes {
		if n.Booted() {
			continue
		}
		n.cursor, n.height = 0, 0
		program := func(ctx context.Context, st store.Store) error {
			config := c.Identity(n.member, c.began)
			config.Store = st
			return c.run(ctx, n, config)
		}
		c.fail(n.Boot(ctx, program, func(_ context.Context, err error) {
			n.replica = nil
			if n.honest() {
				c.fail(fmt.Errorf("%w: %v: %w", campaign.ErrExited, n, err))
			}
		}))
	}
}

// configure gives Subject.Configure its turn.
func (c *cluster) configure(n *node, config *host.Config) {
	config.Members = append([]consensus.Member(nil), c.members...)
	if c.Configure != nil {
		c.Configure(n.member, config)
	}
	config.Members = c.members
	n.config = *config
}

// stop cuts a node's power.
func (c *cluster) stop(ctx context.Context, n *node) {
	if n.Booted() {
		c.fail(n.TakeDown(ctx, simcluster.PowerLoss))
		n.replica = nil
	}
}

func (c *cluster) restart(ctx context.Context, n *node) {
	c.logf("%v restarts", n)
	c.stop(ctx, n)
	c.start(ctx, n)
}

func (c *cluster) sleep(ctx context.Context) {
	c.now += tick
	c.fail(env.Sleep(ctx, tick))
}

// agree requires that honest nodes decide one value at each height.
func (c *cluster) agree(n *node, height uint64, value []byte) {
	if first, known := c.values[height]; !known {
		c.values[height], c.top = decided{n, value}, max(c.top, height)
	} else if !bytes.Equal(first.value, value) {
		c.fail(fmt.Errorf("%w at height %d: %v has %.16x, %v has %.16x", campaign.ErrDisagreement, height, first.by, first.value, n, value))
	}
}

// slowest returns the running correct member that has applied least.
func (c *cluster) slowest() (slowest *node) {
	for _, n := range c.nodes {
		if n.Booted() && n.role == correct && (slowest == nil || n.height < slowest.height) {
			slowest = n
		}
	}
	return slowest
}
