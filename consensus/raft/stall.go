package raft

import (
	"context"
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// watchedStore detects writes that do not complete. The rules cannot do that: all they say to
// their host waits for the same disk.
type watchedStore struct {
	store.Store
	writes *stm.Var[writes]
}

type writes struct {
	begun, queued uint64        // calls of Apply, and those that have returned
	last          *store.Ticket // of the last that has returned
}

func (w watchedStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if err := w.update(ctx, func(x writes) writes { x.begun++; return x }); err != nil {
		return nil, err
	}
	ticket, err := w.Store.Apply(ctx, b, d)
	if err != nil {
		return nil, err
	}
	return ticket, w.update(ctx, func(x writes) writes { return writes{x.begun, x.queued + 1, ticket} })
}

func (w watchedStore) update(ctx context.Context, f func(writes) writes) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { w.writes.Set(tx, f(w.writes.Get(tx))); return nil })
}

// flushed waits until the writes that have begun so far are complete.
func (w watchedStore) flushed(ctx context.Context) error {
	begun := w.writes.Load(ctx).begun
	last, err := stm.Query(ctx, func(tx *stm.Tx) *store.Ticket {
		now := w.writes.Get(tx)
		tx.Check(now.queued >= begun)
		return now.last
	})
	if err != nil || last == nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		_, done := last.Done(tx) // the rules report a failure
		tx.Check(done)
		return nil
	})
}

// stallTimeout is how long a write may take. A slower server could not have won an election.
func (r *Replica) stallTimeout() time.Duration { return 2 * r.config.Election }

// watchDisk marks the replica as stalled while a write is overdue. A stalled leader sends no
// heartbeats, so the others elect a new one. If they are too few for that, it keeps leading.
func (r *Replica) watchDisk(ctx context.Context, w watchedStore, s *Server) error {
	for {
		if err := env.Sleep(ctx, r.config.Election/2); err != nil {
			return err
		}
		limited, cancel := env.WithTimeout(ctx, r.stallTimeout())
		err := w.flushed(limited)
		cancel()
		if err == nil || ctx.Err() != nil {
			continue
		}
		stalled, err := stm.Query(ctx, func(tx *stm.Tx) bool {
			stalled := !r.indispensable(tx, s.members.Seen(tx))
			r.stalled.Set(tx, stalled)
			return stalled
		})
		if err != nil || !stalled {
			continue
		}
		if err := w.flushed(ctx); err != nil {
			return err
		}
		if err := set(ctx, r.stalled, false); err != nil {
			return err
		}
	}
}

// indispensable reports whether this server leads and is part of every majority. Members that seem
// to be down count as available: they may only be cut off from this server.
func (r *Replica) indispensable(tx *stm.Tx, members Configuration) bool {
	return r.leads(tx) && !members.quorum(^SetOf(r.config.Self))
}

func (r *Replica) leads(tx *stm.Tx) bool { return r.standing.Get(tx).Leader.Has(r.config.Self) }

// probeDisk makes a write for watchDisk to time while a leader's state machine does not advance. The
// machine may be waiting for the same disk, and then no further command reaches the log.
func (r *Replica) probeDisk(ctx context.Context, w watchedStore) error {
	for {
		applied := r.applied.Load(ctx)
		behind := applied < r.committed.Load(ctx)
		if err := env.Sleep(ctx, r.config.Election/2); err != nil {
			return err
		}
		if !behind {
			continue
		}
		stuck, err := stm.Query(ctx, func(tx *stm.Tx) bool { return r.leads(tx) && r.applied.Get(tx) == applied })
		if err == nil && stuck {
			err = w.probe(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// probe waits for a write that changes nothing.
func (w watchedStore) probe(ctx context.Context) error {
	b := new(store.Batch)
	b.Delete([]byte("rule/raft\x00probe\x00"))
	ticket, err := w.Apply(ctx, b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// ruleShowMembers shows the host the newest configuration.
func ruleShowMembers() rule.Rule[*Server] {
	return rule.Upon("host: show members", func(tx *rule.Tx, s *Server) bool {
		return tx.Given("they have changed", s.members.Get(tx) != s.config(tx).Configuration)
	}, func(tx *rule.Tx, s *Server) { s.members.Set(tx, s.config(tx).Configuration) })
}

// assertsLeadership reports whether a message keeps its receiver from campaigning.
func assertsLeadership(m any) bool {
	switch m.(type) {
	case appendEntries, installSnapshot:
		return true
	}
	return false
}

func set[T any](ctx context.Context, v *stm.Var[T], value T) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { v.Set(tx, value); return nil })
}
