package service

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
)

const (
	sessionsPerSender = 4         // and therefore batches in flight
	batchBytes        = 256 << 10 // exceeded only by a batch of one command
)

// proposal is a command whose caller waits.
type proposal struct {
	command  []byte
	queuedAt time.Time
	deadline time.Time                  // zero if it has none
	outcome  *stm.Var[*proposalOutcome] // also set by a caller that gives up
}

type proposalOutcome struct {
	result []byte
	err    error
}

// submit queues a command for the next batch and waits for its result.
func (s *sender) submit(ctx context.Context, command []byte) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, s.gaveUp(ctx, false)
	}
	deadline, _ := ctx.Deadline()
	p := &proposal{command, env.Now(ctx), deadline, stm.NewVar[*proposalOutcome](nil)}
	place, err := stm.Atomically(ctx, func(tx *stm.Tx) (uint64, error) {
		if s.stopped.Get(tx) {
			return 0, ErrStopped
		}
		queue := s.queue.Get(tx)
		s.queue.Set(tx, queue.Append(p))
		return queue.Hi(), nil
	})
	if err != nil {
		return nil, err
	}
	if await(ctx, func(tx *stm.Tx) bool { return p.outcome.Get(tx) != nil }) == nil {
		outcome := p.outcome.Load(ctx)
		return outcome.result, outcome.err
	}
	sent := peek(ctx, func(tx *stm.Tx) bool {
		_, queued := s.queue.Get(tx).Get(place)
		if p.outcome.Set(tx, new(proposalOutcome)); queued {
			s.queue.Set(tx, s.queue.Get(tx).Delete(place))
		}
		return !queued
	})
	return nil, s.gaveUp(ctx, sent)
}

// run sends batches until ctx ends.
func (s *sender) run(ctx context.Context) error {
	defer update(ctx, func(tx *stm.Tx) {
		s.stopped.Set(tx, true)
		for s.hasQueued(tx) {
			failProposals(tx, s.take(tx), ErrStopped)
		}
	})
	return registry.Run(ctx, func(_ context.Context, scope *registry.Scope) error {
		for range sessionsPerSender {
			scope.Go("session", s.runSession)
		}
		return nil
	})
}

func (s *sender) runSession(ctx context.Context) error {
	var batch session.Batch
	copy(batch.Session[:], nonce(ctx))
	for ctx.Err() == nil {
		if err := await(ctx, s.queued.Holds); err != nil {
			return err
		}
		switch err := s.refreshClock(ctx, s.hasQueued); {
		case err == nil:
			s.send(ctx, &batch, peek(ctx, func(tx *stm.Tx) []*proposal { return s.shedLate(tx, s.take(tx)) }))
		case ctx.Err() == nil && !errors.Is(err, ErrUnavailable):
			update(ctx, func(tx *stm.Tx) { failProposals(tx, s.take(tx), err) })
		}
	}
	return ctx.Err()
}

const nonceBytes = 16

func nonce(ctx context.Context) []byte {
	random := env.Rand(ctx)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, random.Uint64()), random.Uint64())
}

// take removes the proposals of one batch from the queue.
func (s *sender) take(tx *stm.Tx) (taken []*proposal) {
	queue := s.queue.Get(tx)
	size, end := 0, queue.Hi()
	for place, p := range queue.All() {
		if size += len(p.command); len(taken) == session.CommandsMax || len(taken) > 0 && size > batchBytes {
			end = place
			break
		}
		taken = append(taken, p)
	}
	if len(taken) > 0 {
		s.queue.Set(tx, queue.Drop(end))
	}
	return taken
}

// send answers every one of the proposals. batch is the session's last.
func (s *sender) send(ctx context.Context, batch *session.Batch, proposals []*proposal) {
	wanted := func(tx *stm.Tx) bool {
		return slices.ContainsFunc(proposals, func(p *proposal) bool { return p.outcome.Get(tx) == nil })
	}
	for peek(ctx, wanted) {
		// Since never falls, so an abandoned batch cannot revive a session in which a later one has expired.
		batch.Sequence, batch.Since = batch.Sequence+1, max(batch.Since, s.clock.Load(ctx).clock)
		next := *batch
		for _, p := range proposals {
			next.Commands = append(next.Commands, p.command)
		}
		results, err := s.propose(ctx, next, slices.MinFunc(proposals, byDeadline).deadline, wanted)
		switch f, overloaded := errors.AsType[forecast](err); {
		case err == nil:
			update(ctx, func(tx *stm.Tx) {
				for i, result := range results {
					proposals[i].outcome.Set(tx, &proposalOutcome{result: result})
				}
			})
			proposals = proposals[len(results):]
		case overloaded && !errors.Is(err, ErrUncertain):
			s.refused.Store(ctx, refusedBatch{each: f.each, at: env.Now(ctx)})
			proposals = peek(ctx, func(tx *stm.Tx) []*proposal { return s.shed(tx, proposals, f) })
		case errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrUncertain) && len(proposals) > 1: // only one may be at fault
			s.send(ctx, batch, proposals[:len(proposals)/2])
			proposals = proposals[len(proposals)/2:]
		default:
			if ctx.Err() != nil {
				err = withCertainty(ErrStopped, errors.Is(err, ErrUncertain))
			}
			update(ctx, func(tx *stm.Tx) { failProposals(tx, proposals, err) })
		}
	}
}

func failProposals(tx *stm.Tx, proposals []*proposal, err error) {
	for _, p := range proposals {
		p.outcome.Set(tx, &proposalOutcome{err: err})
	}
}
