package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
)

// submitFunc hands an entry to the log, and waits only for room.
type submitFunc func(context.Context, logEntry) (entryResult, error)

// run submits and answers merged entries until ctx ends. Those are two tasks, since a submission may wait.
func (m *merger) run(ctx context.Context, submit submitFunc) error {
	defer update(ctx, m.stop)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("answer", m.answerEntries)
		return m.submitEntries(ctx, submit)
	})
}

// stop answers the requests that wait. Their contexts may last, since a node outlives its groups.
func (m *merger) stop(tx *stm.Tx) {
	m.stopped.Set(tx, true)
	failure := unavailable("the replica has stopped")
	if shared := m.open.Get(tx); shared != nil {
		m.settle(tx, shared, &entryAnswer{err: failure})
	}
	for _, shared := range m.inFlight.Get(tx) {
		m.settle(tx, shared, &entryAnswer{err: marked(failure, ErrUncertain)})
	}
	m.open.Set(tx, nil)
	m.inFlight.Set(tx, nil)
}

func (m *merger) submitEntries(ctx context.Context, submit submitFunc) error {
	for ctx.Err() == nil {
		shared, err := stm.Query(ctx, m.takeOpen)
		if err != nil {
			return err
		}
		arrivals := peek(ctx, shared.arrivals)
		e := logEntry{level: shared.level, kind: mergedEntry, merged: make(session.Merged, len(arrivals))}
		for i, a := range arrivals {
			e.merged[i] = a.batch
		}
		shared.submitted = env.Now(ctx)
		shared.result, err = submit(ctx, e)
		update(ctx, func(tx *stm.Tx) {
			if err != nil {
				m.settle(tx, shared, &entryAnswer{err: err})
			} else {
				m.inFlight.Set(tx, append(slices.Clip(m.inFlight.Get(tx)), shared))
			}
		})
	}
	return ctx.Err()
}

// takeOpen waits until the open entry is due, and closes it to further batches.
func (m *merger) takeOpen(tx *stm.Tx) *sharedEntry {
	shared := m.open.Get(tx)
	tx.Check(shared != nil && (m.due.Get(tx) || m.hasWaited(tx, shared)))
	m.open.Set(tx, nil)
	m.due.Set(tx, false)
	return shared
}

// hasWaited reports whether an entry must go without enough batches. Each costs all members a message and a sync.
// So if load slows entries down, it waits for those in flight, and then for their clients.
func (m *merger) hasWaited(tx *stm.Tx, shared *sharedEntry) bool {
	c := m.crowd.Get(tx)
	if !c.loaded || env.Reached(tx, shared.opened.Add(m.waitMax)) {
		return true
	}
	return len(m.inFlight.Get(tx)) == 0 && env.Reached(tx, c.until)
}

// arrivals returns the batches of an entry, oldest first.
func (e *sharedEntry) arrivals(tx *stm.Tx) []*arrival {
	newest := e.newest.Get(tx)
	all := make([]*arrival, newest.batches)
	for a := newest; a != nil; a = a.previous {
		all[a.batches-1] = a
	}
	return all
}

func (m *merger) answerEntries(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := stm.Do(ctx, m.answerOldest); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// answerOldest waits for the result of the oldest entry in flight, and answers all of its requests.
func (m *merger) answerOldest(tx *stm.Tx) error {
	entries := m.inFlight.Get(tx)
	tx.Check(len(entries) > 0)
	shared, answer := entries[0], new(entryAnswer)
	switch raw, err := shared.result(tx); {
	case errors.Is(err, stm.ErrRetry):
		return err
	case err != nil:
		answer.err = fromLog(err)
	case len(raw) == 0: // an activation has overtaken the entry, so each outcome is empty; see executeEntry
		answer.outcomes = make([][]byte, shared.newest.Get(tx).batches)
	default:
		answer.outcomes, err = session.DecodeOutcomes(raw)
		answer.err = marked(err, ErrUncertain)
	}
	m.inFlight.Set(tx, slices.Clone(entries[1:])) // a copy, or the array would keep the answered entry
	if answer.err == nil {
		m.expectReturn(tx, env.Time(tx).Sub(shared.submitted))
	}
	m.settle(tx, shared, answer)
	return nil
}

// settle removes the batches of an entry from the backlog, and wakes their requests.
func (m *merger) settle(tx *stm.Tx, shared *sharedEntry, answer *entryAnswer) {
	b, now := m.throttle.backlog.Get(tx), env.Time(tx)
	for i, a := range shared.arrivals(tx) {
		if !a.abandoned.Get(tx) {
			b.remove(now, a.passage, i < len(answer.outcomes))
		}
	}
	m.throttle.backlog.Set(tx, b)
	shared.answer.Set(tx, answer)
}

// expectReturn notes the crowd after an entry that has taken some time. It limits the wait to what load has added
// to that. A long link also keeps many batches in flight, but larger entries do not make it faster.
func (m *merger) expectReturn(tx *stm.Tx, took time.Duration) {
	b := m.throttle.backlog.Get(tx)
	added := took - 2*b.fastest // any entry may wait for the sync before it
	c := crowd{batches: b.batches, loaded: b.batches >= mergeFrom && added > 0}
	if c.loaded && c.batches >= awaitReturnFrom {
		c.until = env.Time(tx).Add(min(added, m.waitMax))
	}
	m.crowd.Set(tx, c)
}
