package registry_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cache"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// Production has shortcuts that the simulator lacks: a closer that ignores its context, wakers, checkpoints
// in deep scopes, shared goroutine starts, and other ways to park and to Store. Random programs go through
// them, and each part must end at the same time and in the same way in both worlds.
func TestWorldsAgreeOnRandomPrograms(t *testing.T) {
	for seed := range uint64(long.N(400, 20_000)) {
		var simulated, real []string
		report := sim.Run(seed, func(ctx context.Context) error {
			simulated = runRandomProgram(ctx, seed)
			return nil
		})
		require.NoError(t, report.Err, "seed %d", seed)
		synctest.Test(t, func(t *testing.T) { real = runRandomProgram(t.Context(), seed) })
		require.Equal(t, simulated, real, "seed %d", seed)
	}
}

// randomProgram draws its parts before it runs. No two of its delays are equal, so the schedule decides nothing.
type randomProgram struct {
	*rand.Rand
	began time.Time

	mu   sync.Mutex
	ends []string
}

type job = func(context.Context) error

func runRandomProgram(ctx context.Context, seed uint64) []string {
	p := &randomProgram{Rand: rand.New(rand.NewPCG(seed, 0)), began: env.Now(ctx)}
	inner := p.scope("root", 2)
	ctx, cancel := env.WithTimeout(ctx, time.Hour)
	defer cancel()
	_ = registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error { return inner(ctx) }) // it waits for what is overdue
	slices.Sort(p.ends)
	return p.ends
}

func (p *randomProgram) delay() time.Duration {
	return time.Duration(p.Int64N(int64(10*time.Second))) + 1
}

func (p *randomProgram) note(ctx context.Context, name string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ends = append(p.ends, fmt.Sprintf("%s ends at %v, failed %t, stuck %t", name, env.Since(ctx, p.began),
		errors.Is(err, errBoom), errors.As(err, new(*registry.StuckError))))
}

// scope returns a job that runs a scope with random options and entries.
func (p *randomProgram) scope(name string, depth int) job {
	var options []registry.Option
	if p.IntN(2) == 0 {
		options = append(options, registry.WithOrderedStop(2*p.delay()))
	}
	if p.IntN(4) == 0 {
		options = append(options, registry.WithGrace(p.delay()))
	}
	var entries []func(context.Context, *registry.Scope)
	for i := range 1 + p.IntN(5) {
		entries = append(entries, p.entry(fmt.Sprint(name, "/", i), depth))
	}
	signal, bodyWaits, limited := 3*p.delay(), p.IntN(3) == 0, p.IntN(2) == 0
	return func(ctx context.Context) error {
		if limited {
			var cancel context.CancelFunc
			ctx, cancel = env.WithTimeout(ctx, signal)
			defer cancel()
		}
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for _, start := range entries {
				start(ctx, s)
			}
			if bodyWaits {
				_ = never(ctx)
			}
			return nil
		}, options...)
		p.note(ctx, name, err)
		return nil
	}
}

// entry returns what starts a task or a daemon, or acquires a resource.
func (p *randomProgram) entry(name string, depth int) func(context.Context, *registry.Scope) {
	work, cleanup, stopAfter := p.work(name, depth), p.delay(), p.delay()
	run := func(ctx context.Context) error {
		err := work(ctx)
		_ = env.Sleep(env.WithoutCancel(ctx), cleanup)
		p.note(ctx, name+" entry", err)
		if !errors.Is(err, errBoom) {
			return nil
		}
		return err
	}
	kind := p.IntN(8)
	return func(ctx context.Context, s *registry.Scope) {
		switch kind {
		case 0, 1:
			s.Go(name, run)
		case 2:
			registry.Fork(s, name, func(ctx context.Context) (int, error) { return 0, run(ctx) })
		case 3, 4, 5:
			_ = s.Daemon(ctx, name, func(ctx context.Context, ready func()) error {
				ready()
				return run(ctx)
			})
		case 6:
			_, _ = registry.Acquire(s, name, func(context.Context) (int, error) { return 0, nil }, func(ctx context.Context, _ int) error {
				p.note(ctx, name+" resource", env.Sleep(env.WithoutCancel(ctx), cleanup))
				return nil
			})
		default:
			s.Go(name, func(ctx context.Context) error {
				if env.Sleep(ctx, stopAfter) == nil {
					s.Stop()
				}
				return nil
			})
		}
	}
}

// work returns a job that ends by itself or waits for its context. It may first wait often enough to get a waker.
func (p *randomProgram) work(name string, depth int) job {
	takes, warmUp := p.delay(), 1+70*p.IntN(2)
	jobs := []job{
		func(ctx context.Context) error { return env.Sleep(ctx, takes) },
		func(ctx context.Context) error { return errors.Join(env.Sleep(ctx, takes), errBoom) },
		func(ctx context.Context) error { return waitForAStore(ctx, takes) },
		never, waitInAQueue, waitForAPermit, waitInAPool, waitForALoad, waitForAnEvent,
	}
	chosen := jobs[p.IntN(len(jobs))]
	if depth > 0 && p.IntN(4) == 0 {
		chosen = p.scope(name, depth-1)
	}
	for range 20 * (p.IntN(6) / 5) {
		chosen = inAScope(chosen)
	}
	return func(ctx context.Context) error {
		for range warmUp {
			if err := env.Sleep(ctx, takes/1000+1); err != nil {
				return err
			}
		}
		return chosen(ctx)
	}
}

func inAScope(inner job) job {
	return func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error { return inner(ctx) })
	}
}

func waitForAStore(ctx context.Context, after time.Duration) error {
	done := stm.NewVar(false)
	isDone := stm.NewCond(done.Get)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("store", func(ctx context.Context) error {
			defer done.Store(ctx, true)
			return env.Sleep(ctx, after)
		})
		return stm.Await(ctx, func(tx *stm.Tx) bool { return isDone.Holds(tx) })
	})
}

func waitInAQueue(ctx context.Context) error {
	_, err := prop.Recv(ctx, queue.FIFO(1, queue.Wait[int]()))
	return err
}

func waitForAPermit(ctx context.Context) error {
	permits := gate.NewSemaphore(1)
	return permits.With(ctx, 1, func(ctx context.Context) error { return permits.Acquire(ctx, 1) })
}

func waitInAPool(ctx context.Context) error {
	pool := pipeline.NewPool(pipeline.PoolConfig{Capacity: 2}, func(ctx context.Context, n int) (int, error) { return n, never(ctx) })
	if _, err := prop.Send(ctx, pool, 1); err != nil {
		return err
	}
	return pool.Run(ctx)
}

func waitForALoad(ctx context.Context) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		c := cache.New[int](ctx, s, cache.Config[int]{Capacity: 1, TTL: time.Hour})
		_, err := c.Get(ctx, 1, func(ctx context.Context) (int, error) { return 0, never(ctx) })
		return err
	})
}

func waitForAnEvent(ctx context.Context) error {
	_, err := event.Sync(ctx, event.Recv(event.NewChan[int]()))
	return err
}
