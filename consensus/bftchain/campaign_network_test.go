package bftchain_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

type (
	campaignConfig = bftchain.Config[ticketState, ticket]
	campaignNode   = bftchain.Node[ticketState, ticket]
)

const (
	campaignValidators = 4
	campaignFollower   = campaignValidators     // dials the validators
	campaignOutpost    = campaignValidators + 1 // a follower that dials only the other one
	campaignSize       = campaignValidators + 2

	campaignTimeout = 5 * time.Minute // of virtual time, for anything that a healthy network must do
)

// campaignMachine outlasts the restarts of its node.
type campaignMachine struct {
	*simnode.Node
	config  campaignConfig
	dial    []string
	disk    *simdisk.Disk
	running stm.Var[*campaignNode]
}

// campaignRun is one network. After its first failure the methods do nothing, so a script needs no checks.
// The simulator runs one task at a time, so it needs no lock.
type campaignRun struct {
	campaignSettings
	ctx      context.Context
	genesis  chain.Genesis
	net      *simnet.Net
	machines []*campaignMachine

	lastID uint64
	live   []uint64 // the tickets that a node has accepted, and that never expire
	err    error
}

func (r *campaignRun) check(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *campaignRun) node(i int) *campaignNode { return r.machines[i].running.Load(r.ctx) }

func (r *campaignRun) tip(i int) chain.Tip { return stm.Peek(r.ctx, r.node(i).Chain.Tip) }

func (r *campaignRun) start(nodes ...int) {
	for _, i := range nodes {
		if r.err != nil {
			return
		}
		m := r.machines[i]
		before := r.node(i)
		r.check(m.Start(r.ctx, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return m.run(ctx, s, r.net) })
		}))
		r.await(i, "start", func(tx *stm.Tx) bool { return m.running.Get(tx) != before })
	}
}

func (m *campaignMachine) run(ctx context.Context, s *registry.Scope, net *simnet.Net) (err error) {
	c := m.config
	if c.Store, err = m.disk.Open(ctx); err != nil {
		return err
	}
	n, err := bftchain.Open(ctx, s, c)
	if err != nil {
		return err
	}
	endpoint, err := net.Join(ctx, p2p.PeerID(m.Name()), simnet.NodeConfig{})
	if err != nil {
		return err
	}
	m.running.Store(ctx, n)
	return mesh.Run(ctx, mesh.Config{Network: endpoint, Sessions: n.Sessions, Dial: m.dial})
}

// crash takes the power from machines, whose nodes must still run.
func (r *campaignRun) crash(nodes ...int) {
	for _, i := range nodes {
		if r.err != nil {
			return
		}
		m := r.machines[i]
		if !stm.Peek(r.ctx, m.Up) {
			r.fail(i, "run")
		}
		r.check(errors.Join(m.Crash(r.ctx), m.disk.PowerLoss(r.ctx), r.net.Drop(r.ctx, p2p.PeerID(strconv.Itoa(i)))))
	}
}

func (r *campaignRun) pass(d time.Duration) {
	if r.err == nil {
		r.check(env.Sleep(r.ctx, d))
	}
}

// fail records what a node has not done.
func (r *campaignRun) fail(i int, what string) {
	if m := r.machines[i]; !stm.Peek(r.ctx, m.Up) || r.node(i) == nil {
		r.check(fmt.Errorf("node %d does not %s, and does not run: %v", i, what, stm.Peek(r.ctx, m.Err)))
		return
	}
	pool := stm.Peek(r.ctx, r.node(i).Pool.Stats)
	r.check(fmt.Errorf("node %d does not %s; at height %d, with %d pending tickets and %d in its journal, it says: %s",
		i, what, r.tip(i).BlockNo, pool.Count, pool.Local, stm.Peek(r.ctx, r.node(i).Replica.Status).Explain(nil)))
}

// await waits until a condition holds for a node.
func (r *campaignRun) await(i int, what string, holds func(*stm.Tx) bool) {
	if r.err != nil {
		return
	}
	end := env.Now(r.ctx).Add(campaignTimeout)
	held, err := stm.Query(r.ctx, func(tx *stm.Tx) bool {
		up := r.machines[i].Up(tx)
		held := up && holds(tx)
		tx.Check(held || !up || env.Reached(tx, end))
		return held
	})
	r.check(err)
	if !held {
		r.fail(i, what)
	}
}

// repeat runs a step and a pause until a condition holds for a node.
func (r *campaignRun) repeat(i int, what string, pause time.Duration, step func() (done bool)) {
	for began := env.Now(r.ctx); r.err == nil && !step(); r.pass(pause) {
		if env.Since(r.ctx, began) > campaignTimeout {
			r.fail(i, what)
		}
	}
}

// offer submits a new ticket, and reports false if the pool is full.
func (r *campaignRun) offer(i int, expires chain.Slot) bool {
	if r.err != nil {
		return false
	}
	r.lastID++
	_, err := r.node(i).Pool.Submit(r.ctx, ticket{r.lastID, expires}.bytes())
	switch {
	case err == nil && expires == 0:
		r.live = append(r.live, r.lastID)
	case err != nil && !errors.Is(err, mempool.ErrFull):
		r.fail(i, fmt.Sprintf("take a ticket (%v)", err))
	}
	return err == nil
}

// submit tries until a node takes a ticket, as a client does.
func (r *campaignRun) submit(i int, expires chain.Slot) {
	r.repeat(i, "take a ticket", time.Second, func() bool { return r.offer(i, expires) })
}

func (r *campaignRun) slotIn(d time.Duration) chain.Slot {
	return r.genesis.SlotAt(env.Now(r.ctx).Add(d))
}

// converge waits until all nodes have all live tickets, empty pools and one tip. No ticket may have run twice.
func (r *campaignRun) converge() {
	for i := range r.machines {
		n := r.node(i)
		for _, id := range r.live {
			r.await(i, fmt.Sprint("include ticket ", id), func(tx *stm.Tx) bool { return n.Chain.Selection(tx).State.runsOf(id) > 0 })
		}
		r.await(i, "empty its pool", func(tx *stm.Tx) bool { return !n.Pool.HasPending(tx) })
	}
	first := r.node(0)
	for i := range r.machines {
		n := r.node(i)
		r.await(i, "reach the tip of node 0", func(tx *stm.Tx) bool { return n.Chain.Tip(tx) == first.Chain.Tip(tx) })
		if r.err != nil {
			return
		}
		for id, runs := range stm.Peek(r.ctx, n.Chain.Selection).State.runs.All() {
			if runs != 1 {
				r.check(fmt.Errorf("ticket %d has run %d times at node %d", id, runs, i))
			}
		}
	}
}
