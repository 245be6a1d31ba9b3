package raft

import (
	"bytes"
	"context"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
)

// request is a client's, whatever it asks for.
type request struct {
	body   func(id uint64) any
	answer *cell.Promise[any]
}

// Propose replicates a command and returns what the state machine gives for it here. After
// ErrUncertain, ErrStopped or ctx's error it may still take effect. Propose copies the command.
func (r *Replica) Propose(ctx context.Context, command []byte) (any, error) {
	if len(command) > r.config.EntryBytes {
		if err := r.stopped.Load(ctx); err != nil {
			return nil, err
		}
		return nil, tooLarge(len(command), r.config.EntryBytes)
	}
	data := bytes.Clone(command)
	return r.ask(ctx, func(id uint64) any { return Propose{id, data} })
}

// Read waits until the state machine has every command that was answered, anywhere, before the call.
func (r *Replica) Read(ctx context.Context) error {
	at, err := r.ask(ctx, func(id uint64) any { return read{id} })
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if r.applied.Get(tx) >= at.(Index) {
			return nil
		}
		return r.keepWaiting(tx)
	})
}

// Change makes these servers the members, however many join or leave, and returns when they are.
// Servers that join must be running, with no Options.Servers. The change begins once they, and a
// majority of the new members, have the log. It fails with ErrUnreachable, and has no effect, if
// they make no progress for ten election timeouts.
func (r *Replica) Change(ctx context.Context, to Servers) error {
	_, err := r.ask(ctx, func(id uint64) any { return change{id, to} })
	return err
}

// Transfer makes the leader, which must be this server, ask another member to take over, and returns
// nil once that member leads. After ErrUnreachable this server still leads. After ErrTransferFailed
// it has stepped down, but has not seen that member win.
func (r *Replica) Transfer(ctx context.Context, to rule.Peer) error {
	term, err := r.ask(ctx, func(id uint64) any { return transfer{id, to} })
	if err != nil {
		return err
	}
	timeout := 4 * r.config.Election
	deadline := env.Now(ctx).Add(timeout)
	return stm.Do(ctx, func(tx *stm.Tx) error {
		now := r.standing.Get(tx)
		switch elected := now.Term > term.(Term) && now.Leader != 0; {
		case elected && now.Leader.Has(to):
			return nil
		case elected:
			return uncertain(ErrTransferFailed, "server %d leads instead of %d", now.Leader.List()[0], to)
		case env.Reached(tx, deadline):
			return uncertain(ErrTransferFailed, "server %d has not taken over within %v", to, timeout)
		}
		return r.keepWaiting(tx)
	})
}

func (r *Replica) ask(ctx context.Context, body func(id uint64) any) (any, error) {
	q := request{body, cell.NewPromise[any]()}
	canceled := ctx.Err()
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if err := r.stopped.Get(tx); err != nil {
			return err
		}
		if canceled != nil {
			return stm.ErrRetry // which ends with ctx's error and cause
		}
		if r.stalled.Get(tx) {
			return decline(ErrDiskStalled, "a write has taken more than %v", r.stallTimeout())
		}
		_, err := r.requests.Put(tx, q)
		return err
	})
	if err != nil {
		return nil, err
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (any, error) {
		if result, err, done := q.answer.Outcome(tx); done {
			return result, err
		}
		return nil, r.keepWaiting(tx)
	})
}

// keepWaiting returns stm.ErrRetry while a request can still be answered, and otherwise why not.
func (r *Replica) keepWaiting(tx *stm.Tx) error {
	if err := r.stopped.Get(tx); err != nil {
		return err
	}
	if r.stalled.Get(tx) {
		return uncertain(ErrDiskStalled, "a write has taken more than %v; the request may still take effect", r.stallTimeout())
	}
	return stm.ErrRetry
}
