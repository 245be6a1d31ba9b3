package proptest_test

import (
	"context"
	"flag"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

var scalingFlag = flag.String("scaling", "", "measure and print the rows of the scaling tables that match this")

// workload is one row of the scaling table. The same code is timed in production and has its steps
// counted in the simulator.
type workload struct {
	name string // what n counts, and what one operation is
	run  func(ctx context.Context, r *trial)
}

// trial is one run of a workload: ops operations among n waiters, parties, tasks or failures.
type trial struct {
	n, ops    int
	simulated bool
	scope     *registry.Scope // cancelled when the workload returns
	took      time.Duration
}

func (r *trial) execute(ctx context.Context, w workload) error {
	ctx, cancel := env.WithCancel(ctx)
	defer cancel()
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		defer cancel()
		r.scope = s
		w.run(ctx, r)
		return nil
	})
}

// crowd starts tasks that each repeat step until the trial ends, and lets them block.
func (r *trial) crowd(ctx context.Context, tasks int, step func(ctx context.Context, i int) error) {
	started := stm.NewVar(0)
	for i := range tasks {
		r.scope.Go("waiter", func(ctx context.Context) error {
			stm.Commit(ctx, func(tx *stm.Tx) { started.Set(tx, started.Get(tx)+1) })
			for ctx.Err() == nil {
				if err := step(ctx, i); err != nil && ctx.Err() == nil {
					return err
				}
			}
			return nil
		})
	}
	for started.Load(ctx) < tasks {
		check(env.Sleep(ctx, time.Millisecond))
	}
}

// settle lets every simulated task block again, which is the worst case for wake-ups.
func (r *trial) settle(ctx context.Context) {
	if r.simulated {
		check(env.Sleep(ctx, time.Microsecond))
	}
}

// measure times calls of f, each of which performs the given number of operations.
func (r *trial) measure(ctx context.Context, opsPerCall int, f func()) {
	if !r.simulated {
		for range max(min(r.n, r.ops)/opsPerCall, 1) { // grows stacks and fills pools
			f()
		}
	}
	begin := time.Now()
	for range r.ops / opsPerCall {
		r.settle(ctx)
		f()
	}
	r.took = time.Since(begin)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func errOf[T any](_ T, err error) error { return err }

// simulatedCost returns the steps and the allocated bytes per operation, set-up included.
func simulatedCost(t *testing.T, w workload, n int) (steps, bytes float64) {
	r := &trial{n: n, ops: 2 * n, simulated: true}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	report := sim.Run(1, func(ctx context.Context) error { return r.execute(ctx, w) })
	runtime.ReadMemStats(&after)
	require.NoError(t, report.Err)
	return float64(report.Steps) / float64(r.ops), float64(after.TotalAlloc-before.TotalAlloc) / float64(r.ops)
}

func TestCostPerOperationIsFlat(t *testing.T) {
	many := long.N(1000, 10_000)
	for _, w := range workloads() {
		t.Run(w.name, func(t *testing.T) {
			fewSteps, fewBytes := simulatedCost(t, w, 20)
			steps, bytes := simulatedCost(t, w, many)
			require.LessOrEqual(t, steps, 1.25*fewSteps, "steps per operation at %d and at 20", many)
			require.LessOrEqual(t, bytes, 3*fewBytes, "bytes per operation at %d and at 20", many)
		})
	}
}

// The step count does show a thundering herd where there is one.
func TestPlainRetryWakesEveryWaiter(t *testing.T) {
	steps, _ := simulatedCost(t, plainRetry(), 100)
	require.Greater(t, steps, 100.0)
}

// TestScalingTable prints the scaling tables of docs/performance.md:
//
//	go test ./sync/prop/proptest -run '^TestScalingTable$' -scaling . -v
func TestScalingTable(t *testing.T) {
	if *scalingFlag == "" {
		t.Skip("needs -scaling")
	}
	wanted, err := regexp.Compile(*scalingFlag)
	require.NoError(t, err)
	fmt.Print("| Workload (ns per operation) | n = 10 | 100 | 1,000 | 10,000 | 10,000 / 10 |\n|---|--:|--:|--:|--:|--:|\n")
	row := func(w workload, ops func(n int) int) {
		if !wanted.MatchString(w.name) {
			return
		}
		var cells []func() float64
		for _, n := range []int{10, 100, 1000, 10_000} {
			cells = append(cells, timed(t, w, n, ops(n)))
		}
		ns := medians(3, cells...)
		fmt.Printf("| %s | %.0f | %.0f | %.0f | %.0f | %.1f |\n", w.name, ns[0], ns[1], ns[2], ns[3], ns[3]/ns[0])
	}
	for _, w := range append(workloads(), goBaselines()...) {
		row(w, func(int) int { return 10_000 })
	}
	row(plainRetry(), func(n int) int { return 100_000 / n })
	printChannelTable(t, wanted)
	printLimiterTable(wanted)
}

// timed returns a function that runs w once and gives the nanoseconds per operation.
func timed(t *testing.T, w workload, n, ops int) func() float64 {
	return func() float64 {
		runtime.GC()
		r := &trial{n: n, ops: ops}
		require.NoError(t, r.execute(context.Background(), w), w.name)
		return float64(r.took) / float64(ops)
	}
}

// medians runs the measurements in turn, so that noise affects all alike.
func medians(rounds int, cells ...func() float64) []float64 {
	samples := make([][]float64, len(cells))
	for range rounds {
		for i, f := range cells {
			samples[i] = append(samples[i], f())
		}
	}
	middle := make([]float64, len(cells))
	for i, s := range samples {
		slices.Sort(s)
		middle[i] = s[rounds/2]
	}
	return middle
}
