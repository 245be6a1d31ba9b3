package dataflow_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/sync/dataflow"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func Example() {
	err := dataflow.Run(context.Background(), func(ctx context.Context, g *dataflow.Graph) error {
		// These two run concurrently.
		name := dataflow.New(g, "name", func(context.Context) (string, error) { return "alice", nil })
		balance := dataflow.New(g, "balance", func(context.Context) (int, error) { return 70, nil })
		line := dataflow.From2(g, "line", name, balance, func(_ context.Context, name string, balance int) (string, error) {
			return fmt.Sprint(name, " has ", balance), nil
		})
		text, err := line.Wait(ctx)
		fmt.Println(text)
		return err
	})
	fmt.Println(err)
	// Output:
	// alice has 70
	// <nil>
}

func after(d time.Duration, err error) func(context.Context) (int, error) {
	return func(ctx context.Context) (int, error) { return 1, errors.Join(env.Sleep(ctx, d), err) }
}

func TestIndependentValuesOverlapAndEachRunsOnce(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		began, calls := env.Now(ctx), 0
		double := func(ctx context.Context, n int) (int, error) { calls++; return 2 * n, env.Sleep(ctx, time.Second) }
		return dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
			top := dataflow.From(g, "top", dataflow.New(g, "one", after(0, nil)), double)
			left, right := dataflow.From(g, "left", top, double), dataflow.From(g, "right", top, double)
			sum := dataflow.From3(g, "sum", left, right, left, func(_ context.Context, a, b, c int) (int, error) { return a + b + c, nil })
			got, err := dataflow.All(g, "all", sum, top).Wait(ctx)
			assert.Equal(t, []int{12, 2}, got)
			assert.Equal(t, 3, calls)
			assert.Equal(t, 2*time.Second, env.Since(ctx, began))
			return err
		})
	})
}

func TestFailureCancelsOnlyItsDependants(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		began := env.Now(ctx)
		bad := []error{errors.New("disk full"), context.Canceled, context.DeadlineExceeded}[env.Choose(ctx, "failure", 3)]
		var slow *dataflow.Value[int]
		err := dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
			slow = dataflow.New(g, "slow", after(time.Hour, nil))
			both := dataflow.All(g, "both", slow, dataflow.New(g, "bad", after(time.Second, bad)))
			for range 2 { // the second is declared after the failure
				_, err := dataflow.From(g, "never", both, func(context.Context, []int) (int, error) { panic("called") }).Wait(ctx)
				assert.ErrorIs(t, err, bad)
			}
			assert.Equal(t, time.Second, env.Since(ctx, began))
			return nil
		})
		assert.EqualError(t, err, "bad: "+bad.Error())
		_, err = slow.Wait(ctx)
		return err
	})
}

func TestErrorOfTheBodyOrAPanicCancelsAll(t *testing.T) {
	run := func(f func(context.Context) (int, error)) error {
		var waiting *dataflow.Value[[]int]
		err := dataflow.Run(t.Context(), func(ctx context.Context, g *dataflow.Graph) error {
			waiting = dataflow.All(g, "waiting", dataflow.New(g, "slow", after(time.Hour, nil)))
			_, err := dataflow.New(g, "bad", f).Wait(ctx)
			return err
		})
		_, cancelled := waiting.Wait(t.Context())
		require.ErrorIs(t, cancelled, context.Canceled)
		return err
	}
	require.EqualError(t, run(after(0, errors.New("disk full"))), "bad: disk full")
	require.ErrorAs(t, run(func(context.Context) (int, error) { panic("bug") }), new(*registry.PanicError))
}

// graph has n values that all feed a last one. Each depends on the one before it, or on the first.
func graph(n int, chain bool) func(context.Context) error {
	return func(ctx context.Context) error {
		return dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
			values := []*dataflow.Value[int]{dataflow.New(g, "first", after(0, nil))}
			for i := range n {
				if !chain {
					i = 0
				}
				values = append(values, dataflow.From(g, "next", values[i], func(_ context.Context, n int) (int, error) { return n + 1, nil }))
			}
			_, err := dataflow.All(g, "all", values...).Wait(ctx)
			return err
		})
	}
}

func TestStepsPerValueAreConstant(t *testing.T) {
	for _, chain := range []bool{true, false} {
		small, large := sim.Run(1, graph(100, chain)), sim.Run(1, graph(10_000, chain))
		require.NoError(t, errors.Join(small.Err, large.Err))
		require.Less(t, large.Steps, 120*small.Steps)
	}
}

func BenchmarkGraph(b *testing.B) {
	for _, chain := range []bool{true, false} {
		for _, n := range []int{100, 10_000} {
			b.Run(fmt.Sprintf("chain=%v/values=%d", chain, n), func(b *testing.B) {
				for b.Loop() {
					require.NoError(b, graph(n, chain)(b.Context()))
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/value")
			})
		}
	}
}

func TestCancellationHidesNoFailedValue(t *testing.T) {
	errDisk := errors.New("disk full")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
		_, _ = dataflow.New(g, "write", after(0, errDisk)).Wait(ctx)
		cancel()
		return ctx.Err()
	})
	require.ErrorIs(t, err, errDisk)
	require.NotErrorIs(t, err, context.Canceled)
}
