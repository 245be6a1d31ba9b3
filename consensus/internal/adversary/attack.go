package adversary

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim"
)

// attack is an adversary that controls the network and the faulty members.
type attack struct {
	*network
	plan *schedule

	crashOneIn  int // messages are followed by a restart of their author
	alterOneIn  int // messages get an altered copy
	rivals      int // further bodies that a faulty leader proposes
	twinHears   map[string]bool
	staleBy     uint64 // rounds by which imitated proposals are out of date
	concealFrom uint64 // the first height that may become a secret
	secret      *secret

	views    map[view]bool // in which correct members have signed
	signedAt time.Duration // when they last did, or the adversary gave way
	stalls   int           // since they last did
	crashing []*node
}

// Rounds lets the adversary partition each round, withhold each of its steps, restart members and sign
// for the faulty. Correct members must agree, and must decide once the network is timely. Nothing
// else may be provable from the messages of the run.
func (s Subject) Rounds(seed uint64) *sim.Report {
	return s.simulate(seed, func(ctx context.Context, c *cluster) {
		a := newAttack(ctx, c)
		c.start(ctx, c.nodes...)
		rounds := 2 + c.rand.IntN(8)
		if c.traits.Ticks || c.traits.Merges { // a decision takes many rounds
			rounds *= 3
		}
		a.play(ctx, rounds)
		if a.secret != nil || c.oneIn(2) {
			c.logf("new rounds are timely, and old messages are still withheld")
			a.plan.timely = true
			a.play(ctx, 4)
		}
		a.checkDAG(ctx)
		a.heal(ctx)
		a.reach(ctx, c.top+2, patience, "the network is timely again")
		a.checkDAG(ctx)
		if p := newProofs(a.network); p != nil {
			p.checkFalseClaims()
		}
	})
}

func newAttack(ctx context.Context, c *cluster) *attack {
	r, size := c.rand, smallestSize(c.traits)
	total, unequal := consensus.Weight(size+pick(r, 0, 0, 0, 0, 0, 0, 1, 2)), c.oneIn(4)
	share := func(w consensus.Weight) []consensus.Weight { return equal(int(w)) }
	if unequal {
		total = totalOf(r.Uint64())
		share = func(w consensus.Weight) []consensus.Weight { return divide(r, w, pick(r, 1, 1, 2, 3)) }
	}
	f := Tolerated(c.traits, total)
	weights, groups := shuffle(r, share(f), share((total-f)/2), share((total-f+1)/2))
	w := newNetwork(ctx, c, weights, groups[0])
	a := &attack{
		network: w, plan: newSchedule(c, groups[1]), views: map[view]bool{},
		crashOneIn: pick(r, 0, 0, 0, 20, 5), alterOneIn: pick(r, 0, 0, 4, 1), rivals: pick(r, 0, 1, 1, len(weights)),
	}
	w.said, w.disturb = a.route, a.delayDirect
	a.staleBy, a.concealFrom = pick[uint64](r, 0, 0, 0, 1, 2), pick[uint64](r, 1, 1, 2, 3)
	if !c.oneIn(3) && !c.traits.Merges {
		w.review = a.conceal
	}
	w.join(ctx, len(weights), observer)
	if c.traits.Merges && !c.oneIn(3) { // its votes are the links of its proposals
		a.plan.onlyProposals, a.plan.splitOneIn, a.plan.holdOneIn, a.alterOneIn = true, 0, 0, 0
	}
	if f > 0 && !a.plan.onlyProposals {
		w.deceiver = newDeceiver(ctx, w, 2)
		w.deceiver.votes = c.oneIn(5)
		if c.oneIn(3) {
			a.twinHears = map[string]bool{}
		}
	}
	if c.oneIn(6) && !c.traits.Ticks { // answers of the application arrive in later rounds
		w.buildTime, w.validateTime = c.upTo(timeout), c.upTo(timeout)
	}
	switch {
	case unequal:
	case c.oneIn(6):
		w.version = r.Uint32N(w.version + 1)
	case c.oneIn(6) && !c.FixedMembers && Tolerated(c.traits, 2*total) >= 2*f:
		w.changeAt, w.nextMembers = 1+r.Uint64N(2), c.weighted(slices.Repeat([]consensus.Weight{2}, len(weights)))
	}
	return a
}

// play runs until correct members have signed in so many more views.
func (a *attack) play(ctx context.Context, rounds int) {
	a.step(ctx)
	last, limit := len(a.views)+rounds, time.Duration(rounds)*15*timeout
	if a.format.Direct && !a.traits.Ticks { // polls go on while rounds are held up
		limit /= 10
	}
	a.runUntil(ctx, limit, func() bool {
		if a.secret != nil && a.secret.restartAt == a.now {
			a.crashing = slices.DeleteFunc(slices.Clone(a.nodes), func(n *node) bool { return n.role != correct })
		}
		for _, n := range a.crashing {
			a.restart(ctx, n)
			for _, m := range a.recent() {
				if m.received.Has(n.number) {
					a.send(a.nodes[m.Author], n, m, a.upTo(4*tick))
				}
			}
		}
		a.crashing = nil
		if a.now > a.signedAt+3*timeout {
			a.giveWay()
		}
		return len(a.views) > last
	})
}

// giveWay ends a stall with as few of the newest messages as it can.
func (a *attack) giveWay() {
	a.signedAt, a.stalls = a.now, a.stalls+1
	released := make([]int, len(a.nodes))
	for i := len(a.pending) - 1; i >= 0; i-- {
		d := &a.pending[i]
		if d.fact == nil || d.fact.received.Has(d.to.number) || !a.views[d.fact.view()] || released[d.to.number] >= a.stalls*a.stalls {
			continue
		}
		if a.secret.covers(d.fact) && a.stalls < 3 && (d.fact.proposes() || !d.from.honest() || released[d.to.number] > 0) {
			continue
		}
		d.due, d.conceded = a.now, true
		released[d.to.number]++
		if d.to.role == correct {
			a.logf("%v now receives from %d: %v", d.to, d.fact.Author, d.fact)
		}
	}
	for _, n := range a.nodes {
		if a.stalls > 2 {
			a.catchUp(n)
		}
	}
}

// heal makes the network timely. In most runs the faulty members fall silent.
func (a *attack) heal(ctx context.Context) {
	silent := !a.oneIn(4)
	a.logf("the network is timely; faulty members are silent: %t", silent)
	a.disturb, a.review, a.crashOneIn, a.buildTime, a.validateTime = nil, nil, 0, tick/2, 0
	for _, n := range a.nodes {
		if silent && !n.honest() {
			a.stop(ctx, n)
		}
	}
	a.plan.timely = false
	if silent {
		a.said = nil
	}
	a.pending = slices.DeleteFunc(a.pending, func(d delivery) bool { return !d.from.honest() })
	for i := range a.pending {
		a.pending[i].due = a.now
	}
}

// delayDirect treats every two timeouts as a round, since direct messages have no view.
func (a *attack) delayDirect(from, to *node) time.Duration {
	return a.plan.delay(view{round: uint64(a.now / (2 * timeout))}, step{"direct message", genuine}, from, to)
}

// route decides who gets a new message, and what the faulty members make of it.
func (a *attack) route(from *node, m *message) {
	if m.proposes() {
		a.plan.proposals[m.Step] = true
	}
	switch from.role {
	case correct:
		a.routeGenuine(from, m)
		switch {
		case a.faulty == 0:
		case !m.proposes():
			a.spread(from, m.Fact, copied)
		case a.traits.Merges && a.rivals > 0:
			a.imitate(from, m)
		case a.oneIn(4):
			a.spread(from, a.imitation(m, 0), mutated) // in place of the leader
		}
	case twin:
		a.routeFaulty(from, m, deceived)
	default:
		a.routeFaulty(from, m, obedient)
	}
	if a.faulty != 0 && a.oneIn(3*a.alterOneIn) {
		a.spread(from, a.altered(m), mutated)
	}
}

func (a *attack) routeGenuine(from *node, m *message) {
	a.views[m.view()], a.signedAt, a.stalls = true, a.now, 0
	if a.oneIn(a.crashOneIn) && !slices.Contains(a.crashing, from) {
		a.crashing = append(a.crashing, from)
	}
	for i := range a.pending {
		if d := &a.pending[i]; d.due > tooLate && d.to == from && !a.secret.covers(d.fact) && (d.fact.Step != m.Step && !a.traits.Merges || d.fact.Round < m.Round) {
			d.due = 0
		}
	}
	if _, drawn := a.twinHears[m.Step]; !drawn && a.twinHears != nil {
		a.twinHears[m.Step] = !a.oneIn(3)
	}
	for _, to := range a.nodes {
		if a.disturb != nil && (to.role != twin || a.twinHears[m.Step]) {
			a.send(from, to, m, a.plan.delay(m.view(), step{m.Step, genuine}, from, to))
		}
	}
}

// routeFaulty shows a rival proposal to those who do not get the original in time.
func (a *attack) routeFaulty(from *node, m *message, s source) {
	m.routed = ^campaign.Set(0)
	f := m.Fact
	switch {
	case !m.proposes():
	case a.traits.Merges && a.rivals > 0: // imitations take its place
		return
	case a.oneIn(2 * a.alterOneIn):
		f = a.altered(m)
	}
	late := a.spread(from, f, s)
	if !m.proposes() || a.rivals == 0 {
		return
	}
	rival := a.rival(m, 0)
	for i, to := range late {
		if i > 0 && i < a.rivals {
			rival = a.rival(m, i)
		}
		for _, forged := range a.forge(rival) {
			a.logf("faulty %d sends %v: %v", forged.Author, to, forged)
			a.send(from, to, forged, 0)
			a.send(from, a.nodes[len(a.members)], forged, 0) // the observer
		}
	}
}

// rival returns a proposal with another body, which may be invalid.
func (a *attack) rival(m *message, number int) wire.Fact {
	other, _ := a.sibling(m.Bodies[0], number, a.oneIn(6))
	return a.withBody(m.Fact, m.Bodies[0], other)
}

// spread has the faulty members sign a statement, and returns the members who do not get it in time.
func (a *attack) spread(from *node, f wire.Fact, s source) (late []*node) {
	forged := a.forge(f)
	if len(forged) == 0 {
		return nil
	}
	var timely campaign.Set
	first := forged[0]
	for _, to := range a.nodes {
		if !to.honest() || first.received.Has(to.number) {
			continue
		}
		delay := a.plan.delay(first.view(), step{first.Step, s}, from, to)
		if delay > 0 {
			late = append(late, to)
		} else if to.role == correct {
			timely |= 1 << to.number
		}
		for _, m := range forged {
			if delay < withheld || a.disturb != nil {
				a.send(a.nodes[m.Author], to, m, delay)
			}
		}
	}
	if timely != 0 {
		a.logf("the faulty send %v, from %s: %v", timely, s, first)
	}
	return late
}
