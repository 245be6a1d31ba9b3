package logcore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Request is a client's request that the Core has accepted.
type Request struct {
	body    func(id uint64) any
	bytes   int
	outcome *stm.Var[outcome] // nil for Tell
	read    bool
	taken   time.Time // from the queue, if it went through that; belongs to the applier
}

type outcome struct {
	result any
	err    error
	done   bool
}

func newRequest(body func(id uint64) any, bytes int) *Request {
	both := new(struct { // in one allocation
		request Request
		outcome stm.Var[outcome]
	})
	both.request = Request{body: body, bytes: bytes, outcome: &both.outcome}
	return &both.request
}

// Done reports whether the request has been answered.
func (r *Request) Done(tx *stm.Tx) bool { return r.outcome.Get(tx).done }

// Declined returns the error of a request that has had no effect.
func Declined(cause replog.Cause, format string, args ...any) error {
	return &replog.RequestError{Cause: cause, Detail: fmt.Sprintf(format, args...)}
}

// Uncertain returns the error of a request that may still take effect.
func Uncertain(cause replog.Cause, format string, args ...any) error {
	return &replog.RequestError{Cause: cause, Detail: fmt.Sprintf(format, args...), Uncertain: true}
}

func leadershipLost() error {
	return Uncertain(replog.ErrLeadershipLost, "the request may still take effect")
}

// Submit queues the request that body makes of an ID. bytes is the size of its command, if any.
// An error of check, which may be nil, declines the request.
func (c *Core) Submit(ctx context.Context, check func(*stm.Tx) error, bytes int, body func(id uint64) any) (*Request, error) {
	const slotBytes = queuedBytesMax / requestsMax
	r, canceled := newRequest(body, bytes), ctx.Err() != nil
	return r, stm.Do(ctx, func(tx *stm.Tx) error {
		if check != nil {
			if err := check(tx); err != nil {
				return err
			}
		}
		if err := c.admit(tx, canceled); err != nil {
			return err
		}
		tx.Check(c.requests.Weight(tx) < requestsMax)
		c.requests.Put(tx, r, 1+bytes/slotBytes)
		return nil
	})
}

func (c *Core) admit(tx *stm.Tx, canceled bool) error {
	switch err := c.Stopped.Get(tx); {
	case err != nil:
		return err
	case canceled:
		return stm.ErrRetry // which ends with the context's error and cause
	case c.Stalled.Get(tx):
		return Declined(replog.ErrDiskStalled, "a write has taken more than %v", c.stallTimeout())
	}
	return nil
}

// offered registers a request that has gone to the rules directly.
type offered struct {
	id      uint64
	request *Request
}

// SubmitInTerm is Submit for a request that only the leader of this term may accept. It bypasses the
// queue, so it reaches the rules before any vote that could make this member lead a later term.
func (c *Core) SubmitInTerm(ctx context.Context, term uint64, body func(id uint64) any) (*Request, error) {
	r, id, canceled := newRequest(nil, 0), env.Rand(ctx).Uint64()|1, ctx.Err() != nil
	return r, stm.Do(ctx, func(tx *stm.Tx) error {
		if err := c.admit(tx, canceled); err != nil {
			return err
		}
		if !c.Leads(tx) || c.Leadership.Get(tx).Term != term {
			return Declined(replog.ErrNotLeader, "term %d is over", term)
		}
		c.events.Put(tx, offered{id, r}, 1)
		return c.Offer(tx, rule.Host, body(id))
	})
}

// Result returns a request's result, or stm.ErrRetry while it may still come.
func (c *Core) Result(tx *stm.Tx, r *Request) (any, error) {
	if o := r.outcome.Get(tx); o.done {
		return o.result, o.err
	}
	return nil, c.KeepWaiting(tx)
}

// Wait waits for a request's result.
func (c *Core) Wait(ctx context.Context, r *Request) (any, error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) (any, error) { return c.Result(tx, r) })
}

// Ask is Submit and Wait.
func (c *Core) Ask(ctx context.Context, bytes int, body func(id uint64) any) (any, error) {
	r, err := c.Submit(ctx, nil, bytes, body)
	if err != nil {
		return nil, err
	}
	return c.Wait(ctx, r)
}

// ReadTail returns the entries after an index. The request goes ahead of commands that wait for room:
// its caller holds up snapshots, and the commands may be unable to commit until a member has one.
func (c *Core) ReadTail(ctx context.Context, after uint64) (replog.Tail, error) {
	r, canceled := newRequest(func(id uint64) any { return replog.ReadTail{ID: id, After: after} }, 0), ctx.Err() != nil
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if err := c.admit(tx, canceled); err != nil {
			return err
		}
		c.events.Put(tx, r, 1)
		return nil
	})
	if err != nil {
		return replog.Tail{}, err
	}
	answer, err := c.Wait(ctx, r)
	tail, _ := answer.(replog.Tail)
	return tail, err
}

// KeepWaiting returns stm.ErrRetry while requests can still be answered, and otherwise why not.
func (c *Core) KeepWaiting(tx *stm.Tx) error {
	if err := c.Stopped.Get(tx); err != nil {
		return err
	}
	if c.Stalled.Get(tx) {
		return Uncertain(replog.ErrDiskStalled, "a write has taken more than %v; the request may still take effect", c.stallTimeout())
	}
	return stm.ErrRetry
}

// submitRead returns a read that the rules have not seen yet, so that it serves every caller so far.
// Callers that give up therefore leave nothing behind while the rules cannot answer.
func (c *Core) submitRead(ctx context.Context) (*Request, error) {
	own, canceled := newRequest(func(id uint64) any { return replog.Read{ID: id} }, 0), ctx.Err() != nil
	own.read = true
	return stm.Atomically(ctx, func(tx *stm.Tx) (*Request, error) {
		if err := c.admit(tx, canceled); err != nil {
			return nil, err
		}
		if c.nextRead.Get(tx) == nil {
			c.nextRead.Set(tx, own)
		}
		return c.nextRead.Get(tx), nil
	})
}

// Read waits until the App has all that was committed before the call, and returns that index.
func (c *Core) Read(ctx context.Context) (uint64, error) {
	r, err := c.submitRead(ctx)
	if err != nil {
		return 0, err
	}
	result, err := c.Wait(ctx, r)
	if err != nil {
		return 0, err
	}
	index := result.(uint64)
	return index, stm.Do(ctx, func(tx *stm.Tx) error {
		if c.Applied.Get(tx) >= index {
			return nil
		}
		return c.KeepWaiting(tx)
	})
}

// submitTransfer gives the rules a transfer directly. Its answer comes through answerTransfer.
func (c *Core) submitTransfer(ctx context.Context, to rule.Peer) (*Request, error) {
	r, id, canceled := newRequest(nil, 0), env.Rand(ctx).Uint64()|1, ctx.Err() != nil
	return r, stm.Do(ctx, func(tx *stm.Tx) error {
		if err := c.admit(tx, canceled); err != nil {
			return err
		}
		tx.Check(c.Running(tx))
		c.transfers.Set(tx, append(slices.Clip(c.transfers.Get(tx)), offered{id, r}))
		return c.Offer(tx, rule.Host, replog.Transfer{ID: id, To: to})
	})
}

// answerTransfer answers the open transfer that has this ID, and reports whether there was one.
func (c *Core) answerTransfer(tx *stm.Tx, id uint64, term any, err error) bool {
	open := c.transfers.Get(tx)
	i := slices.IndexFunc(open, func(t offered) bool { return t.id == id })
	if i >= 0 {
		open[i].request.outcome.Set(tx, outcome{term, err, true})
		c.transfers.Set(tx, slices.Concat(open[:i], open[i+1:]))
	}
	return i >= 0
}

// Transfer hands leadership over, and returns nil once the target leads. It does not wait for the App.
func (c *Core) Transfer(ctx context.Context, to rule.Peer) error {
	r, err := c.submitTransfer(ctx, to)
	if err != nil {
		return err
	}
	term, err := c.Wait(ctx, r)
	if err != nil {
		return err
	}
	timeout, name := 4*c.config.Election, c.config.Name
	deadline := env.Now(ctx).Add(timeout)
	return stm.Do(ctx, func(tx *stm.Tx) error {
		now := c.Leadership.Get(tx)
		switch elected := now.Known && now.Term > term.(uint64); {
		case elected && now.Leader == to:
			return nil
		case elected:
			return Uncertain(replog.ErrTransferFailed, "%s leads instead of %s", name(tx, now.Leader), name(tx, to))
		case env.Reached(tx, deadline):
			return Uncertain(replog.ErrTransferFailed, "%s has not taken over within %v", name(tx, to), timeout)
		}
		return c.KeepWaiting(tx)
	})
}
