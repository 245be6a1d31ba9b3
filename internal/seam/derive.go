package seam

import (
	"context"
	"sync/atomic"
	"time"
)

// WithCancel derives a context that the result can cancel, in either world. In a simulation cancelling is a step.
func WithCancel(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	w := From(ctx)
	if w == nil {
		return context.WithCancelCause(ctx)
	}
	c := derive(ctx, w)
	return c, c.cancelStep
}

// WithoutCancel is context.WithoutCancel. In a simulation it answers for its world at once: streams and disks, whose methods get no context, keep one for all
// that they do.
func WithoutCancel(ctx context.Context) context.Context {
	free := context.WithoutCancel(ctx)
	if w := From(ctx); w != nil {
		return &shielded{free, w}
	}
	return free
}

type shielded struct {
	context.Context
	world World
}

func (s *shielded) Value(k any) any {
	if _, ok := k.(worldKey); ok {
		return s.world
	}
	return s.Context.Value(k)
}

// WithTimeout derives a context that ends when d has passed in the world's time.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	w := From(ctx)
	if w == nil {
		return context.WithTimeout(ctx, d)
	}
	c := derive(ctx, w)
	at := w.Now().Add(d)
	if up, ok := ctx.Deadline(); !ok || at.Before(up) {
		c.src.deadline = at
		if d > 0 && c.Err() == nil {
			stop := w.After(d, func() { c.Cancel(context.DeadlineExceeded, nil) })
			c.atEnd(func() { stop() })
		}
	}
	if d <= 0 && c.Err() == nil {
		c.Cancel(context.DeadlineExceeded, nil)
	}
	return c, func() { c.cancelStep(nil) }
}

// binder is a world whose tasks may end before it does. Bound is f until the task that runs has been ended so, and
// nothing after that.
type binder interface{ Bound(f func()) func() }

// AfterFunc runs f when ctx is done: in production in a goroutine of the standard library, in a simulation in order,
// on the task that ends ctx, or at once if ctx is done already. stop reports whether it kept f from running.
func AfterFunc(ctx context.Context, f func()) (stop func() bool) {
	w := From(ctx)
	if w == nil {
		return context.AfterFunc(ctx, f)
	}
	if b, ok := w.(binder); ok {
		f = b.Bound(f)
	}
	var over atomic.Bool
	h := &hook{f: func() {
		if !over.Swap(true) {
			f()
		}
	}}
	h.wait(ctx, w)
	return func() bool {
		first := !over.Swap(true)
		h.remove()
		return first
	}
}

// wait has h run once ctx is done, through the ordered list of the nearest Ctx and, if the standard library derived ctx from it, through the
// world's poll. It may run twice. remove takes that back.
func (h *hook) wait(ctx context.Context, w World) {
	switch {
	case ctx.Done() == nil:
		return
	case ctx.Err() != nil:
		h.run(w)
		return
	}
	own, same := Own(ctx)
	h.via = ctx
	if !same {
		checkDeadline(ctx, own)
		h.unwatch = w.Watch(ctx, func() { h.run(w) })
	}
	own.add(h)
}

// Waker fires a token when a context is done. It is a part of what the task that waits has anyway.
type Waker struct{ hook hook }

// Set has t fired when ctx is done, until Stop.
func (k *Waker) Set(ctx context.Context, w World, t *Token) {
	k.hook = hook{token: t}
	k.hook.wait(ctx, w)
}

// Stop takes Set back. Then the Waker may be set again.
func (k *Waker) Stop() { k.hook.remove() }

// cancelStep is the caller's cancel function. To a world that explores, cancelling what is done already is a step too.
func (c *Ctx) cancelStep(cause error) {
	if c.Err() == nil || Exploring() == c.world {
		c.world.Point()
	}
	if c.Err() == nil {
		c.Cancel(context.Canceled, cause)
	}
}

func derive(ctx context.Context, w World) *Ctx {
	c := newCtx(ctx, w)
	switch {
	case ctx.Done() == nil: // context.WithoutCancel
		return c
	case ctx.Err() != nil:
		c.Cancel(ctx.Err(), context.Cause(ctx))
		return c
	}
	own, same := Own(ctx)
	checkDeadline(ctx, own)
	h := own.add(&hook{via: ctx, child: c})
	c.atEnd(h.remove)
	if !same {
		c.atEnd(w.Watch(ctx, func() { c.Cancel(ctx.Err(), context.Cause(ctx)) }))
	}
	return c
}

// Own is the nearest Ctx above ctx, and whether ctx ends exactly when it does.
func Own(ctx context.Context) (own *Ctx, same bool) {
	own, _ = ctx.Value(ownKey{}).(*Ctx)
	if own == nil {
		panic("synod: a context of a simulation that does not descend from it")
	}
	return own, ctx.Done() == own.Done()
}

// checkDeadline refuses a deadline that the standard library set: its timer runs on real time.
func checkDeadline(ctx context.Context, own *Ctx) {
	d, ok := ctx.Deadline()
	ownD, ownOK := own.Deadline()
	if ok && !(ownOK && d.Equal(ownD)) {
		panic("synod: context.WithTimeout or WithDeadline inside a simulation; use env.WithTimeout or env.WithDeadline")
	}
}
