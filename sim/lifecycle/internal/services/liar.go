package services

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/lifecycle/internal/liar"
)

// lie has a voter lie under load. Its replica may have stopped or gone astray by then, so the operator replaces it.
func (w *world) lie(ctx context.Context, r *rand.Rand) {
	m := w.choose(ctx, r)
	if m == nil || m.learner || min(w.byzantineMax(), w.spare()) < 1 {
		return
	}
	defer w.claim(ctx, m)()
	m.mayStop = true
	m.byzantine = true
	m.tap.Forge = newForger()
	if oneIn(r, 2) {
		m.tap.Confidants = []service.ID{pick(r, w.others(m)...).id}
	}
	act := liar.Act{Lies: liar.Draw(r), Liar: &m.tap, Memory: &w.heard, Rand: r, Timeout: w.Timeout, Reach: w.Reach}
	for _, other := range w.others(m) {
		act.Others = append(act.Others, &other.tap)
	}
	d := w.duration(r)
	if act.Eager { // the cluster then decides as fast as messages travel
		d = min(d, 200*w.Latency)
	}
	w.logf("%s lies for %v: %v", m, d, act.Lies)
	w.together(ctx, func(ctx context.Context, s *registry.Scope) {
		if act.Dates == liar.Soon || act.Dates == liar.Far { // a service takes its time from the voters' signed clocks
			spawn(s, func(ctx context.Context) { w.moveClock(ctx, r, m) })
		}
		spawn(s, func(ctx context.Context) { w.burst(ctx, r, 8, w.Padding, d) })
		w.must(ctx, act.Run(ctx, d))
	})
	m.kill(ctx)
	w.replace(ctx, r, m)
}

// newForger returns a liar.Member.Forge. It dates a payload back by proposing its first one again, with the
// commands and the clocks of that time.
func newForger() func(context.Context, liar.Lies, [][]byte, []byte) []byte {
	var first []byte
	return func(_ context.Context, l liar.Lies, _ [][]byte, payload []byte) []byte {
		if len(first) == 0 {
			first = payload
		} else if l.Dates == liar.Early {
			payload = slices.Concat(first, payload)
		}
		if l.Reorders {
			return liar.Reversed(payload)
		}
		return payload
	}
}

// judgeEvidence is host.Config.Evidence.
func (w *world) judgeEvidence(_ context.Context, e host.Evidence) {
	w.Reach(pathOffence)
	guilty := func(m *member) bool { return m.byzantine && m.id == service.ID(e.Offender) }
	if w.hasLiars && !slices.ContainsFunc(w.made, guilty) {
		w.violate("no correct member is blamed", "there is evidence against %s for %s", string(e.Offender), e.Place)
	}
}
