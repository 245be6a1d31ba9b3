package raft

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/prop"
)

// host is the task between a replica's rules, its state machine and its clients.
type host struct {
	*Replica
	module  *rule.Module[*Server]
	pending map[uint64]*cell.Promise[any] // requests that the rules know
	last    uint64                        // ID, from a random one on
	backlog []rule.Message
	done    []outcome // to be told
	at      Index     // applied
	kept    Index     // of the last snapshot
	leads   bool      // according to the last Standing
}

type outcome struct {
	answer *cell.Promise[any]
	result any
	err    error
}

// happening is the next thing that the host has to deal with.
type happening struct {
	events   []rule.Message
	requests []request
}

func (h *host) next(tx *stm.Tx) (happening, error) {
	if len(h.backlog) > 0 {
		return happening{events: h.backlog}, nil
	}
	x := happening{prop.Rest(tx, h.events, batchMax), prop.Rest(tx, h.requests, batchMax)}
	if len(x.events)+len(x.requests) == 0 {
		return x, stm.ErrRetry
	}
	return x, nil
}

func (h *host) serve(ctx context.Context) error {
	for {
		if err := ctx.Err(); err != nil { // under a flood the transaction never waits, and would not notice
			return fmt.Errorf("raft: %w: %w", err, context.Cause(ctx))
		}
		x, err := stm.Atomically(ctx, h.next)
		if err != nil {
			return err
		}
		h.backlog = nil
		for _, m := range x.events {
			if err := h.hear(ctx, m.Body); err != nil {
				return err
			}
		}
		if err := h.tell(ctx); err != nil {
			return err
		}
		if len(x.requests) > 0 {
			if err := h.pass(ctx, x.requests); err != nil {
				return err
			}
		}
	}
}

// pass gives requests to the rules.
func (h *host) pass(ctx context.Context, rs []request) error {
	bodies := make([]any, 0, len(rs))
	for _, r := range rs {
		h.last = max(h.last+1, 1)
		h.pending[h.last] = r.answer
		bodies = append(bodies, r.body(h.last))
	}
	return h.post(ctx, bodies...)
}

// post tells the rules. While they have no room it takes what they say, or both would wait for each other.
func (h *host) post(ctx context.Context, bodies ...any) error {
	for {
		events, err := stm.Atomically(ctx, func(tx *stm.Tx) ([]rule.Message, error) {
			if h.module.Offer(tx, rule.Host, bodies...) {
				return nil, nil
			}
			if es := prop.Rest(tx, h.events, batchMax); len(es) > 0 {
				return es, nil
			}
			return nil, stm.ErrRetry
		})
		if err != nil || len(events) == 0 {
			return err
		}
		h.backlog = append(h.backlog, events...)
	}
}

func (h *host) hear(ctx context.Context, event any) error {
	switch e := event.(type) {
	case Committed:
		return h.apply(ctx, e)
	case install:
		if err := h.config.Machine.Restore(ctx, bytes.Clone(e.Snapshot.Data)); err != nil {
			return err
		}
		h.at, h.kept = e.Snapshot.Index, e.Snapshot.Index
	case readable:
		h.answer(e.ID, e.Index, nil)
	case declined:
		h.answer(e.ID, nil, e.Err)
	case handedOver:
		h.answer(e.ID, e.Term, nil)
	case Standing:
		if h.leads { // otherwise the rules have taken no request, and will answer each
			for _, id := range slices.Sorted(maps.Keys(h.pending)) {
				h.answer(id, nil, ErrUncertain)
			}
		}
		h.leads = e.Leader.Has(h.config.Self)
	}
	return nil
}

// apply carries out committed entries, and makes a snapshot now and then.
func (h *host) apply(ctx context.Context, c Committed) error {
	for i, e := range c.Entries {
		var result any
		at := c.First + uint64(i)
		if e.Config == nil && e.ID != 0 {
			var err error
			if result, err = h.config.Machine.Apply(ctx, at, bytes.Clone(e.Data)); err != nil {
				return fmt.Errorf("raft: applying entry %d: %w", at, err)
			}
		}
		h.at = at
		if e.Config == nil || e.Config.Old == 0 {
			h.answer(e.ID, result, nil)
		}
	}
	if h.at < h.kept+uint64(h.config.SnapshotEvery) {
		return nil
	}
	data, err := h.config.Machine.Snapshot(ctx)
	if err != nil {
		return fmt.Errorf("raft: a snapshot: %w", err)
	}
	h.kept = h.at
	if len(data) > SnapshotBytesMax {
		return set(ctx, h.oversize, fmt.Errorf("%w: the snapshot at entry %d is %d bytes, limit is %d (SnapshotBytesMax): the log is not compacted",
			ErrConfig, h.at, len(data), SnapshotBytesMax))
	}
	if err := set(ctx, h.oversize, nil); err != nil {
		return err
	}
	return h.post(ctx, Snapshot{Index: h.at, Data: bytes.Clone(data)})
}

func (h *host) answer(id uint64, result any, err error) {
	if w, ok := h.pending[id]; ok {
		delete(h.pending, id)
		h.done = append(h.done, outcome{w, result, err})
	}
}

// tell shows what was applied, and answers clients, in one transaction.
func (h *host) tell(ctx context.Context) error {
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		h.applied.Set(tx, h.at)
		for _, d := range h.done {
			if d.err != nil {
				d.answer.Fail(tx, d.err)
			} else if _, err := d.answer.Put(tx, d.result); err != nil {
				return err
			}
		}
		return nil
	})
	clear(h.done)
	h.done = h.done[:0]
	return err
}

// stop tells everybody who waits that there will be no answer.
func (h *host) stop(ctx context.Context, cause error) {
	stopped := ErrStopped
	if cause != nil && ctx.Err() == nil {
		stopped = fmt.Errorf("%w: %w", ErrStopped, cause)
	}
	ctx = env.WithoutCancel(ctx)
	_ = h.tell(ctx) // neither transaction waits, so neither fails
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		h.rules.Set(tx, nil)
		h.standing.Set(tx, Standing{})
		h.stopped.Set(tx, stopped)
		prop.Rest(tx, h.requests, requestsMax)
		return nil
	})
}
