package rule

import (
	"context"
	"slices"

	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/stm"
)

// An observed module learns the names of conditions by evaluating a guard once more. Guards have no
// effects, so observing does not change a run.

// observeFiring records a rule whose guard holds, before its action runs.
func (m *module) observeFiring(a *armed, guard func() bool) {
	f := ruletap.Firing{Rule: a.name}
	m.tx.probe = &probe{seen: func(condition string) { f.Held = append(f.Held, condition) }}
	defer func() { m.tx.probe = nil }()
	guard()
	f.Timer = m.tx.probe.expired
	m.turn.observed = append(m.turn.observed, f)
}

// Waits implements ruletap.Table.
func (m *module) Waits(ctx context.Context) ([]ruletap.Wait, error) {
	q := &question{waits: stm.NewVar[[]ruletap.Wait](nil)}
	if err := m.Post(ctx, Host, q); err != nil {
		return nil, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) []ruletap.Wait {
		waits := q.waits.Get(tx)
		tx.Check(waits != nil)
		return waits
	})
}

// waits describes a module at rest. It never returns nil.
func (m *module) waits() []ruletap.Wait {
	all := []ruletap.Wait{}
	for _, a := range m.rules {
		bindings, counted := m.domainOf(a)
		best := ruletap.Wait{Rule: a.name, Votes: counted && bindings == 0}
		for i := range bindings {
			if w := m.waitOf(a, i); w.Condition != "" && len(w.Held) >= len(best.Held) {
				best = w
			}
		}
		if best.Condition != "" || best.Votes {
			all = append(all, best)
		}
	}
	return all
}

// domainOf returns the number of a rule's bindings, and whether finding them counts votes.
func (m *module) domainOf(a *armed) (bindings int, counted bool) {
	if a.bind == nil {
		return 1, false
	}
	tx := &m.tx
	tx.probe = new(probe)
	defer func() { tx.probe, tx.watching = nil, false }()
	tx.watch()
	bindings = a.bind(tx)
	return bindings, tx.probe.counted
}

// waitOf returns the zero Wait unless a named condition blocks binding i.
func (m *module) waitOf(a *armed, i int) (w ruletap.Wait) {
	tx := &m.tx
	tx.probe = &probe{seen: func(condition string) {
		w.Held, w.Votes, tx.probe.counted = append(w.Held, condition), tx.probe.counted, false
		w.Timer = slices.ContainsFunc(m.space.timers, func(t *Timer) bool { return tx.reads&t.bit != 0 })
		tx.watch()
	}}
	defer func() { tx.probe, tx.watching = nil, false }()
	tx.watch()
	if a.when(tx, i) || tx.probe.blocked == "" {
		return ruletap.Wait{}
	}
	w.Rule, w.Held, w.Condition = a.name, w.Held[:len(w.Held)-1], tx.probe.blocked
	return w
}
