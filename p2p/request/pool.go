package request

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	sessionsMax = 8                      // with one peer; libp2p admits 32 streams, and queues 16
	spareTime   = time.Second            // then a spare session leaves its stream to other protocols
	openPause   = 100 * time.Millisecond // after a stream that has been refused
)

// pool is the sessions that carry an endpoint's calls to one peer. Each is a task, and has one call
// under way at most. Those of the node itself have no stream.
type pool[Q, A any] struct {
	endpoint *Endpoint[Q, A]
	peer     p2p.PeerID

	sessions  stm.Var[int]       // including those that are closing
	idle      stm.Var[int]       // sessions that can take a call
	refused   stm.Var[int]       // sessions that have failed before their first call, within openPause
	keepUntil stm.Var[time.Time] // spareTime after all sessions were last busy
}

// run starts a session on the stream of conn, and a further one whenever a call finds none idle.
func (p *pool[Q, A]) run(ctx context.Context, s *registry.Scope, conn p2p.Conn) error {
	for {
		p.start(ctx, s, conn)
		stream, err := p.openWhenNeeded(ctx)
		if err != nil {
			return err
		}
		conn.Stream = stream
	}
}

// openWhenNeeded returns the stream for a further session, or the error of ctx.
func (p *pool[Q, A]) openWhenNeeded(ctx context.Context) (p2p.Stream, error) {
	for ctx.Err() == nil {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(p.hasCall(tx) && p.idle.Get(tx) == 0)
			tx.Check(p.sessions.Get(tx) < sessionsMax && p.refused.Get(tx) == 0)
			return nil
		})
		if err != nil || p.isSelf() {
			return nil, err
		}
		stream, err := p.endpoint.network.Open(ctx, p.peer, p.endpoint.kind.Protocol().ID())
		if err == nil {
			return stream, nil
		}
		_ = env.Sleep(ctx, openPause) // meanwhile the open sessions take the calls
	}
	return nil, ctx.Err()
}

func (p *pool[Q, A]) isSelf() bool { return p.peer == p.endpoint.network.Self() }

// hasCall is false once the endpoint has ended, since the callers then withdraw their calls.
func (p *pool[Q, A]) hasCall(tx *stm.Tx) bool {
	return p.endpoint.backlog.has(tx, p.peer) && !p.endpoint.ended.Get(tx)
}

func (p *pool[Q, A]) start(ctx context.Context, s *registry.Scope, conn p2p.Conn) {
	update(ctx, func(tx *stm.Tx) {
		add(tx, &p.sessions, 1)
		add(tx, &p.idle, 1)
	})
	if p.isSelf() {
		s.Go("session", p.runLocal)
		return
	}
	// The session is made here, so that it frees its stream even if a closing scope refuses the task.
	asker := p.endpoint.kind.Start(ctx, conn)
	s.Go("session", func(ctx context.Context) error {
		p.runRemote(ctx, asker)
		return nil
	})
}

func (p *pool[Q, A]) runLocal(ctx context.Context) error {
	defer update(ctx, func(tx *stm.Tx) { add(tx, &p.sessions, -1) })
	for ctx.Err() == nil {
		c, err := stm.Query(ctx, p.next)
		if c == nil {
			return err
		}
		a, err := p.endpoint.askSelf(ctx, c.question)
		p.finish(ctx, c, a, err)
	}
	return nil
}

// runRemote sends calls until its session fails or is spare. It reads an answer even if the caller
// has left, so that no later question gets it.
func (p *pool[Q, A]) runRemote(ctx context.Context, asker Asker[Q, A]) {
	defer update(ctx, func(tx *stm.Tx) { add(tx, &p.sessions, -1) })
	defer asker.Close()
	for used := false; ctx.Err() == nil; used = true {
		c, err := p2p.Wait(ctx, asker.s, p.next) // it fails once the session or its stream has ended
		if err != nil {
			p.leave(ctx, used)
			return
		}
		if c == nil {
			return
		}
		a, err := asker.Ask(c.question)
		p.finish(ctx, c, a, err)
	}
}

// next waits until an idle session has something to do, and counts it as idle no longer. It returns
// the session's call, or nil if the session is spare and should close.
func (p *pool[Q, A]) next(tx *stm.Tx) *call[Q, A] {
	if p.hasCall(tx) {
		add(tx, &p.idle, -1)
		return p.endpoint.backlog.take(tx, p.peer)
	}
	tx.Check(p.idle.Get(tx) > 1 && env.Reached(tx, p.keepUntil.Get(tx)))
	add(tx, &p.idle, -1)
	return nil
}

// finish hands an outcome to its caller, and makes the session idle.
func (p *pool[Q, A]) finish(ctx context.Context, c *call[Q, A], a A, err error) {
	if err != nil && ctx.Err() != nil {
		err = p2p.ErrGone // not the cancellation, since the caller's own context has not ended
	}
	o := &outcome[A]{answer: a, err: err}
	keepUntil := env.Now(ctx).Add(spareTime)
	update(ctx, func(tx *stm.Tx) {
		if p.idle.Get(tx) == 0 {
			p.keepUntil.Set(tx, keepUntil)
		}
		add(tx, &p.idle, 1)
		c.outcome.Set(tx, o)
	})
}

// leave takes a failed session out of the idle ones. One that has carried no call delays the next, or
// a peer that refuses every stream would keep this node busy.
func (p *pool[Q, A]) leave(ctx context.Context, used bool) {
	if used {
		update(ctx, func(tx *stm.Tx) { add(tx, &p.idle, -1) })
		return
	}
	update(ctx, func(tx *stm.Tx) {
		add(tx, &p.idle, -1)
		add(tx, &p.refused, 1)
	})
	_ = env.Sleep(ctx, openPause) // the session ends either way
	update(ctx, func(tx *stm.Tx) { add(tx, &p.refused, -1) })
}

// update runs a transaction that does not wait, and so commits even if ctx has ended.
func update(ctx context.Context, change func(*stm.Tx)) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		change(tx)
		return nil
	})
}

func add(tx *stm.Tx, v *stm.Var[int], n int) { v.Set(tx, v.Get(tx)+n) }
