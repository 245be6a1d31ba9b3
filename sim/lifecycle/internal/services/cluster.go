package services

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/consensus"
)

// cluster is the ground truth about the members. A restore begins a new one.
type cluster struct {
	name    string
	members []*member
	changes int // of members, begun or ended
	*history
}

// found starts a new cluster, from a backup if there is one.
func (w *world) found(ctx context.Context, r *rand.Rand, from *backup) {
	w.cluster = &cluster{name: fmt.Sprint("cluster-", len(w.made)), history: newHistory(from, w.releases[w.release].version)}
	for range w.drawVoters(r) {
		w.members = append(w.members, w.newMember(ctx, r))
	}
	w.logf("the operator founds %s with version %d", w.name, w.version)
	for _, m := range w.members {
		m.peers, m.backup = addresses(w.members), from
		if from != nil && oneIn(r, 4) {
			w.logf("%s loses power while it restores", m)
			w.must(ctx, m.launch(ctx))
			w.sleep(ctx, w.Sync*pick[time.Duration](r, 1, 2, 3, 5))
			m.losePower(ctx)
		}
		m.start(ctx)
		w.sleep(ctx, w.between(r, 0, 1))
	}
	if oneIn(r, 4) {
		w.add(ctx, r, true)
	}
	w.settle(ctx)
}

func addresses(members []*member) (all []string) {
	for _, m := range members {
		all = append(all, string(m.id))
	}
	return all
}

func those(members []*member, keep func(*member) bool) []*member {
	return slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return !keep(m) })
}

func (c *cluster) voters() []*member {
	return those(c.members, func(m *member) bool { return !m.learner })
}

func (c *cluster) roster() string {
	var names []string
	for _, m := range c.members {
		names = append(names, m.name)
		if m.learner {
			names[len(names)-1] += " (learner)"
		}
	}
	return strings.Join(names, ", ")
}

// spare returns how many voters the quorum can do without.
func (w *world) spare() int {
	n := len(w.voters())
	return n - int(w.traits.Quorum(consensus.Weight(n)))
}

// leader returns the member that leads in the highest term by its own status, or nil.
func (w *world) leader(ctx context.Context) (leader *member) {
	var term uint64
	for _, m := range w.members {
		if s, up := m.status(ctx); up && s.Leader == m.id && s.Term >= term {
			leader, term = m, s.Term
		}
	}
	return leader
}

// choose returns a random member that no event has claimed, often the leader, or nil.
func (w *world) choose(ctx context.Context, r *rand.Rand) *member {
	free := those(w.members, func(m *member) bool { return !m.claimed })
	if leader := w.leader(ctx); oneIn(r, 2) && slices.Contains(free, leader) {
		return leader
	}
	if len(free) == 0 {
		return nil
	}
	return pick(r, free...)
}

// claim gives an event the use of a member, which counts as faulty until release is called.
func (w *world) claim(ctx context.Context, m *member) (release func()) {
	for m.claimed && w.sleep(ctx, w.Timeout) {
	}
	m.claimed, w.disturbed, w.wrongClock = true, w.now(), w.wrongClock || w.clocksAhead > 0
	return func() { m.claimed, w.disturbed = false, w.now() }
}

// suspendPromise stops the oracle of progress until resume is called.
func (w *world) suspendPromise() (resume func()) {
	w.unpromised++
	return func() { w.unpromised, w.disturbed = w.unpromised-1, w.now() }
}
