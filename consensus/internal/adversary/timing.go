package adversary

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim"
)

// Slow makes messages, building or validation take longer than the first timeout, in half of the runs
// with a member down. The others must still decide.
func (s Subject) Slow(seed uint64) *sim.Report {
	return s.simulate(seed, func(ctx context.Context, c *cluster) {
		size := smallestSize(c.traits)
		w, d := newNetwork(ctx, c, equal(size), 0), 2*timeout+c.upTo(2*timeout)
		what := [...]string{"a message", "building", "validation"}[seed%3]
		switch seed % 3 {
		case 0:
			w.latency = d
		case 1:
			w.buildTime = d
		default:
			w.validateTime = d
		}
		c.start(ctx, c.nodes...)
		if total := consensus.Weight(size); seed%2 == 1 && c.traits.Quorum(total) < total {
			c.stop(ctx, pick(c.rand, c.nodes...))
		}
		w.reach(ctx, 2, 10*patience, fmt.Sprintf("%s always takes %v, and timeouts may grow", what, d))
	})
}

// Leaders has faulty members give up on every round at once and run ahead, while the network is timely.
// The proposal of each correct leader must still be decided, if it is without them and its votes do not
// go to a faulty member alone.
func (s Subject) Leaders(seed uint64) *sim.Report {
	attacked := s.leaders(seed, true)
	if errors.Is(attacked.Err, ErrDeposed) && errors.Is(s.leaders(seed, false).Err, ErrDeposed) {
		attacked.Err = nil
	}
	return attacked
}

func (s Subject) leaders(seed uint64, hostile bool) *sim.Report {
	return s.simulate(seed, func(ctx context.Context, c *cluster) {
		size := smallestSize(c.traits)
		total, accomplices := consensus.Weight(size), 1
		if seed%2 == 1 {
			total, accomplices = totalOf(c.rand.Uint64()), 3
		}
		f := Tolerated(c.traits, total)
		weights, groups := shuffle(c.rand, divide(c.rand, f, accomplices), divide(c.rand, (total-f)/2, (size-1)/2), divide(c.rand, (total-f+1)/2, size/2))
		w := newNetwork(ctx, c, weights, groups[0])
		if !c.traits.Ticks {
			w.buildTime = 6 * tick // so that the twin is first
		}
		if hostile && f > 0 {
			w.deceiver, w.said = newDeceiver(ctx, w, 3), w.heckle
		}
		c.start(ctx, c.nodes...)
		w.reach(ctx, 6, patience, "the network is timely")
		entered := w.leaders
		w.reach(ctx, c.top+3, patience, "the network is timely")
		w.checkLeaders(entered)
	})
}

// heckle sends everyone the twin's messages, except proposals, in the name of all faulty members.
func (w *network) heckle(from *node, m *message) {
	if from.role != twin {
		return
	}
	m.routed = ^campaign.Set(0)
	if m.proposes() {
		return
	}
	w.logf("the faulty send everyone: %v", m)
	for _, forged := range w.forge(m.Fact) {
		for _, to := range w.nodes {
			if to.role == correct {
				w.send(from, to, forged, 0)
			}
		}
	}
}

// checkLeaders requires a decided proposal of each entered round that has no faulty leader or collector.
func (w *network) checkLeaders(entered []leadership) {
	final := map[chain.Hash]bool{}
	for _, x := range w.learnable {
		d, _ := w.format.DecodeDecision(x.raw) // the host has encoded it
		for _, hash := range d.Hashes {
			final[hash] = true
		}
	}
	won := slices.DeleteFunc(slices.Clone(w.messages), func(m *message) bool { return !m.proposes() || !final[m.Bodies[0]] })
	for _, l := range entered {
		if len(won) == 0 || l.leader != "" && !w.isCorrect(l.leader) {
			continue
		}
		last := won[len(won)-1]
		if last.Height == 0 {
			l.height = 0
		}
		if (l.height > 0 || l.round < last.Round) && !w.hasFaultyCollector(l.view) && !slices.ContainsFunc(won, func(m *message) bool {
			return m.view() == l.view && (l.leader == "" || w.members[m.Author].ID == l.leader)
		}) {
			w.fail(fmt.Errorf("%w: no proposal of %v, led by %q, was decided on a timely network", ErrDeposed, l.view, string(l.leader)))
		}
	}
}

// hasFaultyCollector reports whether a round's votes for a body went to a faulty member alone, such as the
// next leader. That member can always discard them.
func (w *network) hasFaultyCollector(v view) bool {
	return slices.ContainsFunc(w.messages, func(m *message) bool {
		return m.view() == v && !m.proposes() && m.about != chain.Hash{} && m.addressee != "" && !w.isCorrect(m.addressee)
	})
}
