//go:build unix

package parts

import (
	"context"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
)

// turns collects the times of a part and of its baseline.
type turns struct{ ours, baseline []cost }

type cost struct{ elapsed, processor time.Duration }

// alternate times two functions in turn. Each call of either makes that many operations.
func alternate(b *testing.B, operations int, ours, baseline func()) {
	var t turns
	for b.Loop() {
		t.baseline = append(t.baseline, measure(baseline))
		t.ours = append(t.ours, measure(ours))
	}
	t.report(b, operations)
}

func measure(f func()) cost {
	used, began := processorTime(), time.Now()
	f()
	return cost{time.Since(began), processorTime() - used}
}

func processorTime() time.Duration {
	var used syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func (t turns) report(b *testing.B, operations int) {
	metric := func(unit string, of func(ours, baseline cost) float64) {
		var values []float64
		for i := range t.ours {
			values = append(values, of(t.ours[i], t.baseline[i]))
		}
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
	metric("ns/op", func(ours, _ cost) float64 { return float64(ours.elapsed) / float64(operations) })
	metric("baseline-ns/op", func(_, baseline cost) float64 { return float64(baseline.elapsed) / float64(operations) })
	metric("x-time", func(ours, baseline cost) float64 { return float64(ours.elapsed) / float64(baseline.elapsed) })
	metric("x-cpu", func(ours, baseline cost) float64 { return float64(ours.processor) / float64(baseline.processor) })
}

// scoped runs f in a scope, and then stops the tasks that f has started there.
func scoped(b *testing.B, f func(ctx context.Context, s *registry.Scope)) {
	require.NoError(b, registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		f(ctx, s)
		return nil
	}))
}

// share divides the operations from 0 to n-1 among some goroutines, and waits for them.
func share(n, callers int, f func(caller, i int)) {
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for i := caller; i < n; i += callers {
				f(caller, i)
			}
		})
	}
	all.Wait()
}

// check panics, since it is also called on goroutines that may not end a benchmark.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
