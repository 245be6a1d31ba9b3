package pipeline_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

func TestEachBoundsItsCallsAndHoldsBackTheStream(t *testing.T) {
	const values = 12
	for workers, want := range map[int]int{0: 4, 1: 1, 3: 3} {
		simtest.Check(t, func(ctx context.Context) error {
			var calls [values]int
			var produced, finished, running, mostRunning, mostUnfinished int
			stream := func(ctx context.Context, emit func(int) error) error {
				return count(values)(ctx, func(n int) error {
					produced++
					mostUnfinished = max(mostUnfinished, produced-finished)
					return emit(n)
				})
			}
			err := pipeline.Each(ctx, stream, workers, func(ctx context.Context, n int) error {
				calls[n]++
				running++
				mostRunning = max(mostRunning, running)
				err := env.Sleep(ctx, time.Hour>>n)
				running--
				finished++
				return err
			})
			assert.Equal(t, [values]int{1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}, calls)
			assert.Equal(t, values, finished)
			assert.Equal(t, want, mostRunning)
			assert.Equal(t, want+1, mostUnfinished)
			return err
		}, simtest.Runs(5))
	}
}

func TestEachRunsAsManyCallsAsItHasWorkers(t *testing.T) {
	for workers, want := range map[int]int{0: runtime.GOMAXPROCS(0), 100: 100} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			sleep := func(ctx context.Context, _ int) error { return env.Sleep(ctx, time.Second) }
			require.NoError(t, pipeline.Each(t.Context(), count(want), workers, sleep))
			require.Equal(t, time.Second, time.Since(start))
			require.NoError(t, pipeline.Each(t.Context(), count(want+1), workers, sleep))
			require.Equal(t, 3*time.Second, time.Since(start))
		})
	}
}

// The third call ends the loop after a second. The two before it are slow to stop, and then fail too.
func TestEachCancelsAndAwaitsTheOtherCalls(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(context.CancelCauseFunc) error
		want error
	}{
		"error":     {func(context.CancelCauseFunc) error { return io.EOF }, io.EOF},
		"ErrClosed": {func(context.CancelCauseFunc) error { return prop.ErrClosed }, prop.ErrClosed},
		"cancellation": {func(cancel context.CancelCauseFunc) error {
			cancel(io.EOF)
			return nil
		}, io.EOF},
		"panic": {func(context.CancelCauseFunc) error { panic(io.EOF) }, io.EOF},
		"Goexit": {func(context.CancelCauseFunc) error {
			runtime.Goexit()
			return nil
		}, registry.ErrGoexit},
	} {
		program := func(ctx context.Context) error {
			var started atomic.Int32
			start := env.Now(ctx)
			running, cancel := env.WithCancelCause(ctx)
			defer cancel(nil)
			err := pipeline.Each(running, count(-1), 3, func(ctx context.Context, n int) error {
				started.Add(1)
				if n == 2 {
					assert.NoError(t, env.Sleep(ctx, time.Second), name)
					return c.end(cancel)
				}
				waited := env.Sleep(ctx, time.Hour)
				assert.Equal(t, name == "cancellation", errors.Is(waited, c.want), name)
				assert.Equal(t, name != "cancellation", errors.Is(failureIn(waited), c.want), name)
				return errors.Join(io.ErrClosedPipe, env.Sleep(env.WithoutCancel(ctx), time.Minute))
			})
			assert.ErrorIs(t, err, c.want, name)
			assert.Equal(t, name == "cancellation", errors.Is(err, context.Canceled), name)
			assert.Equal(t, name == "panic", errors.As(err, new(*registry.PanicError)), name)
			if name == "error" {
				assert.Equal(t, io.EOF, err)
			}
			assert.EqualValues(t, 3, started.Load(), name)
			assert.Equal(t, time.Second+time.Minute, env.Since(ctx, start), name)
			return nil
		}
		synctest.Test(t, func(t *testing.T) { require.NoError(t, program(t.Context())) })
		if name != "Goexit" { // it fails any simulation
			simtest.Check(t, program, simtest.Runs(10))
		}
	}
}

func TestEachReturnsNilOnlyIfItSkippedNothing(t *testing.T) {
	const values = 3
	for last := int32(1); last <= values; last++ {
		bothWorlds(t, func(ctx context.Context) error {
			ctx, cancel := env.WithCancel(ctx)
			defer cancel()
			var calls atomic.Int32
			err := pipeline.Each(ctx, count(values), 2, func(context.Context, int) error {
				if calls.Add(1) == last {
					cancel()
				}
				return nil
			})
			if err != nil || calls.Load() < values {
				assert.ErrorIs(t, err, context.Canceled)
			}
			return nil
		})
	}
}

func TestEachReturnsAFailureThatCameBeforeTheEndOfItsContext(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		ctx, cancel := env.WithCancel(ctx)
		defer cancel()
		var calls atomic.Int32
		err := pipeline.Each(ctx, count(2), 2, func(ctx context.Context, _ int) error {
			if calls.Add(1) == 2 {
				return io.ErrShortWrite
			}
			defer cancel()
			return env.Sleep(ctx, time.Hour) // until the other call has failed
		})
		assert.Equal(t, io.ErrShortWrite, err)
		return nil
	}, simtest.Runs(20))
}

func TestEachFinishesTheValuesBeforeAnErrorOfTheStream(t *testing.T) {
	for _, callErr := range []error{nil, io.ErrClosedPipe} {
		simtest.Check(t, func(ctx context.Context) error {
			stream := func(_ context.Context, emit func(int) error) error { return errors.Join(emit(1), io.EOF) }
			err := pipeline.Each(ctx, stream, 2, func(ctx context.Context, _ int) error {
				assert.NoError(t, env.Sleep(ctx, time.Second))
				return callErr
			})
			assert.ErrorIs(t, err, cmp.Or(callErr, io.EOF))
			return nil
		}, simtest.Runs(5))
	}
}

func TestEachEndsAStreamThatWaitsOrPanics(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		waitForEver := func(ctx context.Context, _ int) error {
			return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
		}
		waits := func(ctx context.Context, emit func(int) error) error {
			return errors.Join(emit(1), waitForEver(ctx, 0))
		}
		assert.Equal(t, io.EOF, pipeline.Each(ctx, waits, 2, func(context.Context, int) error { return io.EOF }))

		panics := func(_ context.Context, emit func(int) error) error {
			_ = emit(1)
			panic("bad row")
		}
		assert.ErrorAs(t, pipeline.Each(ctx, panics, 2, waitForEver), new(*registry.PanicError))
		return nil
	}, simtest.Runs(10))
}

// An earlier stage, or a scope in f, returns its panic as an error.
func TestEachReportsAPanicThatFollowsItsCancellation(t *testing.T) {
	crashes := func(ctx context.Context, started *stm.Var[bool]) error {
		return registry.Run(env.WithoutCancel(ctx), func(_ context.Context, s *registry.Scope) error {
			s.Go("crash", func(context.Context) error {
				started.Store(ctx, true)
				_ = env.Sleep(ctx, time.Hour)
				panic("bad row")
			})
			return nil
		})
	}
	for _, inStream := range []bool{true, false} {
		for _, signalled := range []bool{true, false} {
			err := sim.Run(1, func(ctx context.Context) error {
				ctx, signal := env.WithCancel(ctx)
				defer signal()
				started := stm.NewVar(false)
				stream := count(2)
				if inStream {
					stream = func(ctx context.Context, emit func(int) error) error { return cmp.Or(emit(0), crashes(ctx, started)) }
				}
				return pipeline.Each(ctx, stream, 2, func(ctx context.Context, v int) error {
					if v == 1 {
						return crashes(ctx, started)
					}
					_ = stm.Await(ctx, started.Get)
					if signalled {
						signal()
						return nil
					}
					return io.EOF
				})
			}).Err
			assert.ErrorAs(t, err, new(*registry.PanicError), "in the stream: %v, signalled: %v", inStream, signalled)
			assert.NotErrorIs(t, err, context.Canceled)
			assert.Equal(t, !signalled, errors.Is(err, io.EOF))
		}
	}
}

func TestEachCallsNothingWithoutValuesTimeOrWorkers(t *testing.T) {
	fail := func(context.Context, int) error { panic("called") }
	require.NoError(t, pipeline.Each(t.Context(), count(0), 2, fail))
	require.ErrorIs(t, pipeline.Each(impatient(t), count(1), 2, fail), context.Canceled)
	require.PanicsWithValue(t, "pipeline: workers is -1, minimum is 0", func() { _ = pipeline.Each(t.Context(), count(0), -1, fail) })
}

type parcel = [64]byte

// parcelsKept returns how many of 500 values are still reachable after a loop has passed them. The
// loop's first call is stuck meanwhile.
func parcelsKept(t *testing.T, loop func(pipeline.Stream[*parcel], func(context.Context, *parcel) error) error) (kept int) {
	measured := make(chan struct{})
	stream := func(_ context.Context, emit func(*parcel) error) error {
		defer close(measured)
		err := emit(nil)
		passed := make([]weak.Pointer[parcel], 500)
		for i := range passed {
			v := new(parcel)
			passed[i] = weak.Make(v)
			err = errors.Join(err, emit(v))
		}
		runtime.GC()
		runtime.GC() // empties the sync.Pools
		for _, v := range passed {
			if v.Value() != nil {
				kept++
			}
		}
		return err
	}
	require.NoError(t, loop(stream, func(_ context.Context, v *parcel) error {
		if v == nil {
			<-measured
		}
		return nil
	}))
	return kept
}

// The results of Map show whether the pool keeps its finished jobs, which would make Each grow too.
func TestEachAndMapKeepNoFinishedValues(t *testing.T) {
	const keptMax = 16
	require.LessOrEqual(t, parcelsKept(t, func(in pipeline.Stream[*parcel], f func(context.Context, *parcel) error) error {
		return pipeline.Each(t.Context(), in, 3, f)
	}), keptMax)
	require.LessOrEqual(t, parcelsKept(t, func(in pipeline.Stream[*parcel], f func(context.Context, *parcel) error) error {
		echo := func(ctx context.Context, v *parcel) (*parcel, error) { return v, f(ctx, v) }
		results := pipeline.Map(in, pipeline.PoolConfig{Workers: 3, Capacity: 3, Unordered: true}, echo)
		return results(t.Context(), func(*parcel) error { return nil })
	}), keptMax)
}

func TestEachStartsAWorkerOnlyForAValueThatWaits(t *testing.T) {
	run := func(limit int, gap time.Duration) (workers, steps int) {
		r := sim.Run(1, func(ctx context.Context) error {
			stream := func(ctx context.Context, emit func(int) error) error {
				return count(10)(ctx, func(n int) error { return errors.Join(emit(n), env.Sleep(ctx, gap)) })
			}
			tracer := registry.WithTracer(func(_ context.Context, e registry.Event) {
				if e.What == "started" && e.Name == "worker" {
					workers++
				}
			})
			return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
				return pipeline.Each(ctx, stream, limit, func(ctx context.Context, _ int) error { return env.Sleep(ctx, 5*time.Second) })
			}, tracer)
		})
		require.NoError(t, r.Err)
		return workers, r.Steps
	}
	for gap, want := range map[time.Duration]int{0: 10, 2 * time.Second: 3, time.Minute: 1} {
		workers, steps := run(math.MaxInt, gap)
		require.Equal(t, want, workers, gap)
		_, stepsWithTen := run(10, gap)
		require.Equal(t, stepsWithTen, steps, gap)
	}
}
