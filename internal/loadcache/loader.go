package cache

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

const (
	loadTimeoutDefault = time.Minute
	loadsMaxDefault    = 1024
)

// Serve runs the loads of the cache until ctx ends, so that a load goes on when its callers leave.
// Start it as a daemon: scope.Daemon(ctx, "cache", c.Serve).
//
// A load then runs under the context of Serve, limited by Config.LoadTimeout, and does not see the
// values of its caller's context. It must use nothing that is valid only until Get returns. If it
// panics, Serve returns a *registry.PanicError. Once Serve has ended, the callers load again.
func (c *Cache[K, V]) Serve(ctx context.Context, ready func()) error {
	return c.loader.serve(ctx, ready)
}

// detach hands the load of a new flight to Serve, and reports whether Serve took it.
func (c *Cache[K, V]) detach(tx *stm.Tx, key K, f *flight[V], load func(context.Context) (V, error)) bool {
	limited := func(ctx context.Context) (V, error) {
		ctx, cancel := env.WithTimeout(ctx, cmp.Or(c.cfg.LoadTimeout, loadTimeoutDefault)) //stmvet:ok Serve runs this later
		defer cancel()
		return load(ctx)
	}
	return c.loader.offer(tx, job{
		run:     func(ctx context.Context) { _, _ = c.lead(ctx, key, f, limited) }, // the waiters get the result
		abandon: func(tx *stm.Tx) { c.handOn(tx, key, f) },
	})
}

// job is an accepted load. Exactly one of its functions is called.
type job struct {
	run     func(context.Context)
	abandon func(*stm.Tx)
}

// loader runs each job on a task of its own.
type loader struct {
	jobsMax int
	queued  *queue.Queue[job]
	jobs    stm.Var[int] // queued or running
	serving stm.Var[bool]
}

func newLoader(jobsMax int) *loader {
	return &loader{jobsMax: jobsMax, queued: queue.FIFO(jobsMax, queue.Wait[job]())}
}

func (l *loader) offer(tx *stm.Tx, j job) bool {
	if !l.serving.Get(tx) || l.jobs.Get(tx) == l.jobsMax {
		return false
	}
	l.jobs.Set(tx, l.jobs.Get(tx)+1)
	_, _ = l.queued.Put(tx, j) // the queue has room, and is never closed
	return true
}

var errServing = errors.New("cache: Serve is running already")

func (l *loader) serve(ctx context.Context, ready func()) error {
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if l.serving.Get(tx) {
			return errServing
		}
		l.serving.Set(tx, true)
		return nil
	})
	if err != nil {
		return err
	}
	defer commit(ctx, l.close)
	ready()
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		l.startNext(s)
		return nil
	})
}

// startNext starts a task that waits for a job. A job leaves the queue only when it has a task,
// since a cancelled scope starts no more of them.
func (l *loader) startNext(s *registry.Scope) {
	s.Go("load", func(ctx context.Context) error {
		j, err := prop.Recv(ctx, l.queued)
		if err != nil {
			return err
		}
		defer commit(ctx, func(tx *stm.Tx) { l.jobs.Set(tx, l.jobs.Get(tx)-1) })
		l.startNext(s)
		j.run(ctx)
		return nil
	})
}

// close returns the queued jobs to their callers.
func (l *loader) close(tx *stm.Tx) {
	l.serving.Set(tx, false)
	l.jobs.Set(tx, 0)
	for _, j := range prop.Rest(tx, l.queued, l.jobsMax) {
		j.abandon(tx)
	}
}
