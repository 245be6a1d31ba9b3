package simtest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/walk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

func concurrently(ctx context.Context, tasks ...Scenario) error {
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for i, task := range tasks {
			s.Go(fmt.Sprint("task", i), task)
		}
		return nil
	})
}

func increment(vars ...*stm.Var[int]) Scenario {
	return func(ctx context.Context) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			for _, v := range vars {
				v.Set(tx, v.Get(tx)+1)
			}
			return nil
		})
	}
}

func positive(v *stm.Var[int]) Scenario {
	return func(ctx context.Context) error {
		return stm.Await(ctx, func(tx *stm.Tx) bool { return v.Get(tx) > 0 })
	}
}

func ticking(n int, period time.Duration) Scenario {
	return func(ctx context.Context) (err error) {
		for i := 0; i != n && err == nil; i++ {
			err = env.Sleep(ctx, period)
		}
		return err
	}
}

// expect runs Check and Explore. Both must pass if want is empty, and otherwise report want with a
// line that replays the failure.
func expect(t *testing.T, want string, s Scenario, opts ...Option) {
	t.Helper()
	for i, said := range []string{
		caught(t, func(t testing.TB) { Check(t, s, append(opts, Runs(60))...) }),
		caught(t, func(t testing.TB) { Explore(t, s, opts...) }),
	} {
		if want == "" {
			require.Empty(t, said, i)
			continue
		}
		require.Contains(t, said, want, i)
		_, line, _ := strings.Cut(said, variable+"='")
		line, _, _ = strings.Cut(line, "'")
		require.Error(t, failure(Replay(t, line, s, append(opts, Sim(sim.Races()))...)))
	}
}

func TestTimeoutsOvertakeSlowTasks(t *testing.T) {
	call := func(timeout time.Duration, attempts int) Scenario {
		return func(ctx context.Context) error {
			reply := stm.NewVar(0)
			return concurrently(ctx, increment(reply), func(ctx context.Context) (err error) {
				for range attempts {
					limited, cancel := env.WithTimeout(ctx, timeout)
					err = positive(reply)(limited)
					cancel()
				}
				return err
			})
		}
	}
	expect(t, "slow task: a timer overtook", call(time.Millisecond, 1))
	expect(t, "deadline exceeded", call(time.Millisecond, 3))
	expect(t, "", call(time.Millisecond, 1), SlowTasks(0))
	expect(t, "", call(time.Second, 1))
	expect(t, "deadline exceeded", call(time.Second, 1), SlowTasks(time.Second))
}

func TestDefaultDelaysKeepVirtualTimeExact(t *testing.T) {
	measures := func(ctx context.Context) error {
		start, v := env.Now(ctx), stm.NewVar(0)
		_, cancel := env.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		if err := concurrently(ctx, increment(v), increment(v)); err != nil || env.Now(ctx).Equal(start) {
			return err
		}
		return errors.New("late")
	}
	settles := func(ctx context.Context) error {
		v := stm.NewVar(0)
		return concurrently(ctx, increment(v), increment(v), func(ctx context.Context) error {
			if err := env.Sleep(ctx, time.Millisecond); err != nil || v.Load(ctx) == 2 {
				return err
			}
			return errors.New("late")
		})
	}
	for _, s := range []Scenario{measures, settles} {
		expect(t, "", s)
		expect(t, "", s, Sim(sim.Races()))
		expect(t, "late", s, SlowTasks(time.Millisecond))
	}
}

func TestBodiesRerunOnlyWhereProductionCould(t *testing.T) {
	type body = func(tx *stm.Tx, a, b *stm.Var[int], effect func())
	once := func(f body) Scenario {
		return func(ctx context.Context) error {
			a, b, effects := stm.NewVar(0), stm.NewVar(0), 0
			err := concurrently(ctx, increment(a, b), func(ctx context.Context) error {
				return stm.Do(ctx, func(tx *stm.Tx) error { f(tx, a, b, func() { effects++ }); return nil }) //stmvet:ok the effect that the test looks for
			})
			if effects != 1 {
				return fmt.Errorf("%d effects", effects)
			}
			return err
		}
	}
	writer := once(func(tx *stm.Tx, a, _ *stm.Var[int], effect func()) { a.Set(tx, a.Get(tx)); effect() })
	expect(t, "(body ran twice)", writer)
	expect(t, "", writer, NoReruns())
	expect(t, "2 effects", once(func(tx *stm.Tx, a, b *stm.Var[int], effect func()) { a.Get(tx); effect(); b.Get(tx) }))
	expect(t, "", once(func(tx *stm.Tx, a, b *stm.Var[int], effect func()) { a.Get(tx); b.Get(tx); effect() }))
	correct := once(func(tx *stm.Tx, a, b *stm.Var[int], effect func()) {
		tx.OnCommit(effect)
		a.Set(tx, stm.NewVar(1).Get(tx)+stm.OrElse(tx, func(tx *stm.Tx) int { a.Get(tx); return stm.Retry[int](tx) }, b.Get))
	})
	expect(t, "", correct)
	for seed := range uint64(20) {
		require.NoError(t, sim.Run(seed, correct).Same(sim.Run(seed, correct, sim.Reruns())))
	}
}

func TestSpinningUntilStoppedPasses(t *testing.T) {
	spin := func(before Scenario, until int) Scenario {
		return func(ctx context.Context) error {
			stop := stm.NewVar(0)
			return concurrently(ctx, func(ctx context.Context) error {
				for stop.Load(ctx) < until {
				}
				return nil
			}, func(ctx context.Context) error { return errors.Join(before(ctx), increment(stop)(ctx)) })
		}
	}
	short := Sim(sim.StepsMax(1000))
	expect(t, "", spin(ticking(1, 0), 1), short, Walks(walk.PCT(1)))
	expect(t, "time stands still", spin(ticking(1, 0), 2), short)
	Check(t, spin(ticking(1, time.Millisecond), 1), short, Runs(12))
	require.Contains(t, Finds(t, spin(ticking(1, time.Second), 1), short), "time stands still")
	Check(t, spin(ticking(1, time.Second), 1), short, Runs(12), Sim(sim.SlowTasks(0.1, 50*time.Millisecond)))
}

func TestDeadlockBesideAHeartbeat(t *testing.T) {
	hangs := func(ctx context.Context) error {
		return concurrently(ctx, ticking(-1, time.Minute), positive(stm.NewVar(0).Label("reply")))
	}
	expect(t, `stuck since 0s: ["main" "task1"]`, hangs, Sim(sim.TimeMax(time.Hour)))
	require.Contains(t, Finds(t, hangs), "task1 waits for reply")
	require.Contains(t, caught(t, func(t testing.TB) { Explore(t, hangs) }), "task1 waits at production_test.go:")
	Check(t, func(ctx context.Context) error {
		v := stm.NewVar(0)
		return concurrently(ctx, ticking(25_000, time.Minute), positive(v), func(ctx context.Context) error {
			return errors.Join(env.Sleep(ctx, 365*24*time.Hour), increment(v)(ctx))
		})
	}, Runs(1))
	Check(t, func(ctx context.Context) error { return concurrently(ctx, ticking(25_000, time.Minute)) }, Runs(1))
}

func TestReportsGiveFileAndLine(t *testing.T) {
	_, _, line, _ := runtime.Caller(0)
	stuck := func(ctx context.Context) error {
		v, zero := stm.NewVar(0), new(stm.Var[int])
		latch := gate.NewLatch(1)
		zero.Load(ctx)
		return concurrently(ctx, positive(v), positive(zero), func(ctx context.Context) error { return stm.Do(ctx, latch.Wait) })
	}
	for _, said := range []string{Finds(t, stuck), Finds(t, stuck, Sim(sim.Races()))} {
		for i, what := range []string{"task0 waits for var@", "created at ", "first used at ", "task2 waits at "} {
			require.Contains(t, said, fmt.Sprintf("%sproduction_test.go:%d", what, line+2+i))
		}
		require.NotContains(t, said, "unlabelled")
	}
}
