package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Cluster is the state of one run.
type Cluster struct {
	Plan

	protocol Protocol
	system   System
	world    world
	scope    *registry.Scope
	rand     *rand.Rand // of the plan and the faults
	began    time.Time
	nodes    []*node
	links    [][]link      // by sender and receiver
	sessions int           // connections made so far
	faulted  *stm.Var[int] // changes with every crash and repair

	shrinkable bool // faults are incidents of the simulator
	quiet      bool // the client pauses

	lost      Set // never return
	byzantine Set
	configs   []Set // every configuration that may be in force, the latest last
	changing  bool  // a call of Reconfigure is under way

	decided      map[uint64]decision
	top          uint64 // the highest index decided
	transactions []transaction
	newest       int // the highest number of a decided transaction, or -1
	usage        Usage
	failure      error // the first that an oracle found
	log          []string
}

// world is the part of the simulator that the campaign needs.
type world interface {
	Arm(site string)
	Fired(site string)
	Begin(incident string) bool
	Detail(text string)
	End()
	Fail(err error)
	Instant() time.Time
	Local(t time.Time) time.Time
}

// node is one machine through all its restarts.
type node struct {
	*simcluster.Machine

	stalled bool // its disk
	broken  bool // a disk error was injected into this incarnation
	exited  bool // for a good reason; it is to be restarted
	joining bool
	reached uint64 // the highest index that this incarnation has reported
	root    any    // of its memory
}

// link is one direction between two nodes.
type link struct {
	cut     bool
	lossy   bool          // Network drops the next message
	number  int           // of the connection; 0 if there is none
	session *stm.Var[int] // the same, for transactions
}

func newCluster(ctx context.Context, p Protocol, seed uint64) *Cluster {
	if p.Bound <= 0 {
		p.Bound = 60 * p.Timeout
	}
	if p.Episodes <= 0 {
		p.Episodes = 3
	}
	r := rand.New(rand.NewPCG(seed, 0x63616d706169676e))
	c := &Cluster{
		Plan: p.plan(r), protocol: p, world: seam.From(ctx).(world), rand: r,
		began: env.Now(ctx), decided: map[uint64]decision{}, newest: -1, faulted: stm.NewVar(0),
	}
	c.configs = []Set{firstNodes(c.Members)}
	disk := simdisk.Config{WriteTime: c.Latency / 10, SyncTime: c.Latency / 2, Jitter: c.Latency / 2}
	for i := range c.Nodes() {
		c.nodes = append(c.nodes, &node{
			Machine: simcluster.NewMachine(ctx, simcluster.Config{Name: fmt.Sprint("n", i), Clock: c.Clocks[i], Disk: disk}),
			joining: c.Identity(i) >= c.Members,
		})
		links := make([]link, c.Nodes())
		for j := range links {
			links[j].session = stm.NewVar(0)
		}
		c.links = append(c.links, links)
		if c.Byzantine(i) {
			c.byzantine |= 1 << i
		}
	}
	c.system = p.New(ctx, c)
	return c
}

// remaining returns the nodes that are not lost.
func (c *Cluster) remaining() Set { return firstNodes(c.Nodes()) &^ c.lost }

// Responsive reports whether a node is running and not paused.
func (c *Cluster) Responsive(node int) bool { return c.nodes[node].Booted() && !c.nodes[node].Paused() }

// Lost reports whether a node will never return.
func (c *Cluster) Lost(node int) bool { return c.lost.Has(node) }

// Logf adds a line to the history that a failure report shows.
func (c *Cluster) Logf(format string, args ...any) {
	at := c.world.Instant().Sub(c.began).Round(time.Microsecond)
	c.log = append(c.log, fmt.Sprintf("%12v  %s", at, fmt.Sprintf(format, args...)))
}

// start boots a node that is down.
func (c *Cluster) start(ctx context.Context, i int, edit *rand.Rand) {
	n := c.nodes[i]
	program := func(ctx context.Context, s store.Store) error {
		return c.system.Run(ctx, Incarnation{Node: i, Store: s, Joining: n.joining, Edit: edit})
	}
	c.Fail(n.Boot(ctx, program, func(_ context.Context, err error) {
		n.exited = n.broken && errors.Is(err, store.ErrFailed) || edit != nil && errors.Is(err, ErrEditRefused)
		if !n.exited && !c.Byzantine(i) {
			c.Fail(errors.Join(fmt.Errorf("%w: node %d", ErrExited, i), err))
		}
	}))
	c.rewire(ctx)
}

// stop crashes a node, which also ends its pause and its disk's stall.
func (c *Cluster) stop(ctx context.Context, i int, how simcluster.Ending) {
	n := c.nodes[i]
	if !n.Booted() {
		return
	}
	c.Fail(n.TakeDown(ctx, how))
	c.resume(ctx, i)
	n.broken, n.exited, n.reached, n.root = false, false, 0, nil
	c.rewire(ctx)
	if c.system.Down != nil {
		c.Fail(c.system.Down(ctx, i))
	}
}

// resume ends a node's pause and its disk's stall.
func (c *Cluster) resume(ctx context.Context, i int) {
	n := c.nodes[i]
	c.Fail(n.Resume(ctx))
	if n.stalled {
		c.Fail(n.Disk().Resume(ctx))
	}
	n.stalled = false
}

// repair makes the nodes and the links among them work.
func (c *Cluster) repair(ctx context.Context, nodes Set) {
	for _, i := range nodes.List() {
		n := c.nodes[i]
		if !n.Booted() || n.Paused() || n.stalled {
			c.usage.Recoveries++
		}
		c.resume(ctx, i)
		if !n.Booted() {
			c.start(ctx, i, nil)
		}
	}
	c.setLinks(ctx, false, func(from, to int) bool { return nodes.Has(from) && nodes.Has(to) })
}

// setLinks cuts or repairs the links that selected chooses.
func (c *Cluster) setLinks(ctx context.Context, cut bool, selected func(from, to int) bool) {
	var touched Set
	for from, peers := range c.Peers {
		for _, to := range peers.List() {
			if l := &c.links[from][to]; l.cut != cut && selected(from, to) {
				l.cut = cut
				touched |= 1 << to
				if c.system.Link != nil {
					c.Fail(c.system.Link(ctx, from, to, !cut))
				}
			}
		}
	}
	if !cut {
		c.usage.Recoveries += touched.Len()
	}
	c.rewire(ctx)
}

// rewire ends the connections that cannot last and makes those that have become possible.
func (c *Cluster) rewire(ctx context.Context) {
	var changed []*link
	for from, peers := range c.Peers {
		for _, to := range peers.List() {
			l := &c.links[from][to]
			works := !l.cut && c.nodes[from].Booted() && c.nodes[to].Booted() && c.Identity(from) != c.Identity(to)
			if works == (l.number != 0) {
				continue
			}
			l.number = 0
			if works {
				c.sessions++
				l.number = c.sessions
			}
			changed = append(changed, l)
		}
	}
	c.Fail(stm.Do(ctx, func(tx *stm.Tx) error {
		c.faulted.Set(tx, c.faulted.Get(tx)+1)
		for _, l := range changed {
			l.session.Set(tx, l.number)
		}
		return nil
	}))
}
