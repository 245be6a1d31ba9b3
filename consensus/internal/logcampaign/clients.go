package logcampaign

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/stm"
)

// submit proposes a command to the leader that a node names, sometimes after a read or before a
// transfer of leadership.
//
// All servers apply one sequence, so calls are linearizable if each takes effect at most once, and
// no earlier in that sequence than any call which had returned before it began.
func (s *system) submit(ctx context.Context, node int, command []byte) error {
	if s.serial && s.busy {
		return replog.ErrBusy
	}
	s.busy = true
	defer func() { s.busy = false }()
	sv, err := stm.Query(ctx, func(tx *stm.Tx) *Machine { return s.leaderOf(tx, node) })
	if sv == nil {
		return errors.Join(err, replog.ErrNotLeader)
	}
	beforeRead := s.observed
	if env.Rand(ctx).IntN(3) == 0 && sv.replica.Read(ctx) == nil {
		s.observe("read", sv.last, beforeRead)
	}
	before := s.observed
	at, err := sv.replica.Propose(ctx, command)
	if errors.Is(err, s.adapter.Declined) {
		s.recordOutcome(command, 0)
	}
	if err != nil {
		return err
	}
	s.recordOutcome(command, at)
	s.observe("write", at, before+1)
	s.cluster.Acknowledged(command)
	if s.transfers && env.Rand(ctx).IntN(10) == 0 {
		_ = sv.replica.Transfer(ctx, env.Rand(ctx).IntN(len(s.servers))) // the target may be down, or no member
	}
	return nil
}

func (s *system) observe(call string, at, least uint64) {
	if at < least {
		s.cluster.Fail(fmt.Errorf("%w: a %s took effect at index %d, before %d", history.ErrNotLinearizable, call, at, least))
	}
	s.observed = max(s.observed, at)
}

func (s *system) recordOutcome(command []byte, at uint64) {
	number := campaign.Number(command)
	if was, known := s.outcomes[number]; known && was != at {
		s.cluster.Fail(fmt.Errorf("%w: command %d is at index %d and at %d (0: declined)", history.ErrNotLinearizable, number, was, at))
	}
	s.outcomes[number] = at
}

// leaderOf returns the running server that a node takes for the leader, or nil.
func (s *system) leaderOf(tx *stm.Tx, node int) *Machine {
	if sv := s.servers[node].Get(tx); sv != nil {
		if leader, known := sv.replica.Leader(tx); known {
			return s.servers[leader].Get(tx)
		}
	}
	return nil
}

// reconfigure waits for a server that claims to lead, and asks it for a change.
func (s *system) reconfigure(ctx context.Context, members campaign.Set) error {
	sv, err := stm.Query(ctx, func(tx *stm.Tx) *Machine {
		for node := range s.servers {
			if sv := s.leaderOf(tx, node); sv != nil && sv.node == node {
				return sv
			}
		}
		return stm.Retry[*Machine](tx)
	})
	if err != nil {
		return err
	}
	if s.interrupts > 0 {
		s.interrupts--
		s.cluster.RestartSoon(sv.node)
	}
	return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
		done := stm.NewVar(false)
		scope.Go("connection", func(ctx context.Context) error { // which a crash breaks
			return stm.Do(ctx, func(tx *stm.Tx) error {
				if s.servers[sv.node].Get(tx) != sv {
					return replog.ErrUncertain
				}
				tx.Check(done.Get(tx))
				return nil
			})
		})
		if err := sv.replica.Change(ctx, members); err != nil {
			return err
		}
		return stm.Do(ctx, func(tx *stm.Tx) error { done.Set(tx, true); return nil })
	})
}
