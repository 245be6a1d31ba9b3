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
	state := w.writes.Load(ctx)
	state.begun++
	if err := set(ctx, w.writes, state); err != nil {
		return nil, err
	}
	ticket, err := w.Store.Apply(ctx, b, d)
	if err != nil {
		return nil, err
	}
	return ticket, set(ctx, w.writes, writes{state.begun, state.begun, ticket})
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
// heartbeats, so the others elect a new one. A sole member has no successor, and keeps waiting.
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
		if err := stm.Do(ctx, func(tx *stm.Tx) error { r.stalled.Set(tx, !s.alone.Seen(tx)); return nil }); err != nil {
			return err
		}
		if err := w.flushed(ctx); err != nil {
			return err
		}
		if err := set(ctx, r.stalled, false); err != nil {
			return err
		}
	}
}

// ruleAlone shows the host whether this server is the only member.
func ruleAlone() rule.Rule[*Server] {
	return rule.Upon("host: sole member", func(tx *rule.Tx, s *Server) bool {
		return tx.Given("that has changed", s.alone.Get(tx) != (s.config(tx).All() == SetOf(s.self)))
	}, func(tx *rule.Tx, s *Server) { s.alone.Set(tx, !s.alone.Get(tx)) })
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
