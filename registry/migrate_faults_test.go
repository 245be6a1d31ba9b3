package registry_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/pipeline"
)

// These tests run the patterns of docs/migrating/from-errgroup.md with a fault at each step.

var errStepFailed = errors.New("the step has failed")

// faultyRun is one run of a pattern, in which one step fails, panics or cancels the context.
type faultyRun struct {
	fault  string
	at     int
	cancel context.CancelFunc

	limit             *gate.Semaphore
	steps, done, open int
}

func (r *faultyRun) step() error {
	r.steps++
	switch {
	case r.steps != r.at:
	case r.fault == "cancel":
		r.cancel()
	case r.fault == "panic":
		panic(errStepFailed)
	default:
		return errStepFailed
	}
	return nil
}

// event makes each event of a scope a step. A cancellation then also falls between Acquire and Go,
// where the simulator has no scheduling point.
func (r *faultyRun) event(context.Context, registry.Event) {
	if r.fault == "cancel" {
		_ = r.step() // a cancellation returns no error
	}
}

func (r *faultyRun) job(ctx context.Context) error {
	if err := r.step(); err != nil {
		return err
	}
	if err := env.Sleep(ctx, time.Second); err != nil {
		return err
	}
	if err := r.step(); err != nil {
		return err
	}
	r.done++
	return nil
}

// patternJobs is how many jobs each pattern runs.
const patternJobs = 5

func (r *faultyRun) tasks(_ context.Context, s *registry.Scope) error {
	for range patternJobs {
		s.Go("job", r.job)
	}
	return nil
}

func (r *faultyRun) limitInside(_ context.Context, s *registry.Scope) error {
	for range patternJobs {
		s.Go("job", func(ctx context.Context) error { return r.limit.With(ctx, 1, r.job) })
	}
	return nil
}

func (r *faultyRun) limitedLoop(ctx context.Context, _ *registry.Scope) error {
	jobs := pipeline.Values(slices.Values(make([]int, patternJobs)))
	return pipeline.Each(ctx, jobs, 2, func(ctx context.Context, _ int) error { return r.job(ctx) })
}

func (r *faultyRun) results(ctx context.Context, s *registry.Scope) error {
	var forks []*registry.Task[int]
	for range patternJobs {
		forks = append(forks, registry.Fork(s, "job", func(ctx context.Context) (int, error) { return 0, r.job(ctx) }))
	}
	for _, fork := range forks {
		if _, err := fork.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *faultyRun) daemon(ctx context.Context, s *registry.Scope) error {
	err := s.Daemon(ctx, "heartbeat", func(ctx context.Context, ready func()) error {
		r.open++
		defer func() { r.open-- }()
		for {
			if err := r.step(); err != nil {
				return err
			}
			ready()
			if err := env.Sleep(ctx, 400*time.Millisecond); err != nil {
				return err
			}
		}
	})
	if err != nil {
		return err
	}
	return r.tasks(ctx, s)
}

func (r *faultyRun) resource(ctx context.Context, s *registry.Scope) error {
	open := func(context.Context) (string, error) {
		if err := r.step(); err != nil {
			return "", err
		}
		r.open++
		return "file", nil
	}
	shut := func(context.Context, string) error {
		r.open--
		return r.step()
	}
	h, err := registry.Acquire(s, "journal", open, shut)
	if err != nil {
		return err
	}
	for range patternJobs {
		s.Go("writer", func(ctx context.Context) error {
			defer h.Value() // panics if the file was closed under the task
			return r.job(ctx)
		})
	}
	return nil
}

// check runs a pattern and returns what it has lost.
func (r *faultyRun) check(ctx context.Context, pattern func(*faultyRun, context.Context, *registry.Scope) error) error {
	const permits = 2
	r.limit = gate.NewSemaphore(permits)
	running, cancel := env.WithCancel(ctx)
	defer cancel()
	r.cancel = cancel
	err := registry.Run(running, func(_ context.Context, outer *registry.Scope) error {
		outer.Go("pattern", func(ctx context.Context) error { // as a task, so that a panic of the body is an error
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				return pattern(r, ctx, s)
			}, registry.WithTracer(r.event))
		})
		return nil
	})
	free := stm.Peek(ctx, r.limit.Free)
	switch {
	case free != permits || r.open != 0:
		return fmt.Errorf("%d of %d permits are free, and %d things are open", free, permits, r.open)
	case errors.As(err, new(*registry.UseError)):
		return err
	case err == nil && r.done != patternJobs:
		return fmt.Errorf("no error, although only %d jobs were done", r.done)
	case r.fault != "cancel" && r.steps >= r.at && !errors.Is(err, errStepFailed):
		return fmt.Errorf("the failure is not reported: %v", err)
	}
	return nil
}

func TestErrgroupPatternsLoseNothing(t *testing.T) {
	for name, pattern := range map[string]func(*faultyRun, context.Context, *registry.Scope) error{
		"tasks":          (*faultyRun).tasks,
		"a limit inside": (*faultyRun).limitInside,
		"a limited loop": (*faultyRun).limitedLoop,
		"results":        (*faultyRun).results,
		"a daemon":       (*faultyRun).daemon,
		"a resource":     (*faultyRun).resource,
	} {
		for _, fault := range []string{"fail", "panic", "cancel"} {
			for seed := range uint64(4) {
				for at, reached := 1, true; reached; at++ {
					r := &faultyRun{fault: fault, at: at}
					report := sim.Run(seed, func(ctx context.Context) error { return r.check(ctx, pattern) })
					require.NoError(t, report.Err, "%s: %s at step %d, seed %d", name, fault, at, seed)
					reached = r.steps >= at
				}
			}
		}
	}
}

func TestServerPatternStopsAtEachStepOfItsStart(t *testing.T) {
	const startEvents = 6 // three scopes open, and two daemons and a task start
	for at := int32(1); at <= startEvents; at++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var events atomic.Int32
		err = registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			return runServer(ctx, listener)
		}, registry.WithTracer(func(context.Context, registry.Event) {
			if events.Add(1) == at {
				cancel()
			}
		}))
		cancel()
		_ = listener.Close() // the server has closed it if it came to serve
		require.NotErrorAs(t, err, new(*registry.StuckError), "step %d", at)
		require.NotErrorAs(t, err, new(*registry.PanicError), "step %d", at)
	}
}

func TestServerPatternReportsAFailedListener(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	require.ErrorIs(t, runServer(t.Context(), listener), net.ErrClosed)
}
