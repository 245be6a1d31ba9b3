package proptest_test

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// goPipe is a Go channel whose operations end with their context, as ours do.
func goPipe(capacity int) pipe {
	return func(context.Context) (send, recv operation) {
		c := make(chan int, capacity)
		send = func(ctx context.Context) error {
			select {
			case c <- 1:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		recv = func(ctx context.Context) error {
			select {
			case <-c:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return send, recv
	}
}

// barePipe is a Go channel without a select. Closing it releases the tasks when the trial ends.
func barePipe(capacity int) pipe {
	return func(ctx context.Context) (send, recv operation) {
		c := make(chan int, capacity)
		context.AfterFunc(ctx, func() { close(c) })
		return func(context.Context) error { defer func() { _ = recover() }(); c <- 1; return nil },
			func(context.Context) error { <-c; return nil }
	}
}

// goBaselines show what the runtime itself charges for many goroutines.
func goBaselines() []workload {
	return []workload{
		acknowledged("Baseline, Go channel", goPipe(64), goPipe(1)),
		{"Baseline, goroutines: n wait for a close, one start and stop", func(ctx context.Context, r *trial) {
			r.measure(ctx, r.n, func() {
				var started, ended sync.WaitGroup
				stop := make(chan struct{})
				started.Add(r.n)
				for range r.n {
					ended.Go(func() { started.Done(); <-stop })
				}
				started.Wait()
				close(stop)
				ended.Wait()
			})
		}},
	}
}

// plainRetry is a hand-written wait without a Cond. An operation lasts until every receiver that it
// woke is idle again; otherwise the sender would outrun them and hide the cost.
func plainRetry() workload {
	return workload{"Baseline, plain Retry: n idle receivers, one value", func(ctx context.Context, r *trial) {
		sent, taken, idleAt := stm.NewVar(0), stm.NewVar(0), make([]atomic.Int64, r.n)
		r.crowd(ctx, r.n, func(ctx context.Context, i int) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				n := taken.Get(tx)
				if n == sent.Get(tx) {
					idleAt[i].Store(int64(n))
					return stm.ErrRetry
				}
				taken.Set(tx, n+1)
				return nil
			})
		})
		values := 0
		r.measure(ctx, 1, func() {
			values++
			stm.Commit(ctx, func(tx *stm.Tx) { sent.Set(tx, values) })
			for i := range idleAt {
				for idleAt[i].Load() < int64(values) {
					r.settle(ctx)
					runtime.Gosched()
				}
			}
		})
	}}
}

func printChannelTable(t *testing.T, wanted *regexp.Regexp) {
	fmt.Print("\n| Blocking send and receive (ns) | n | Synod | Channel, select on ctx | Ratio | Bare channel | Ratio |\n",
		"|---|--:|--:|--:|--:|--:|--:|\n")
	roundTrip := func(name string, p pipe) workload { return acknowledged(name, p, p) }
	for _, c := range []struct {
		name     string
		ours     pipe
		capacity int
		shape    func(string, pipe) workload
	}{
		{"FIFO of 64", fifoPipe(64), 64, roundTrip},
		{"FIFO of 64", fifoPipe(64), 64, blockedSenders},
		{"FIFO of 1", fifoPipe(1), 1, blockedSenders},
		{"event.Chan", chanPipe, 0, roundTrip},
	} {
		name := c.shape(c.name, c.ours).name
		if !wanted.MatchString(name) {
			continue
		}
		for _, n := range []int{1, 10_000} {
			cell := func(p pipe) func() float64 { return timed(t, c.shape(c.name, p), n, 10_000) }
			ns := medians(5, cell(c.ours), cell(goPipe(c.capacity)), cell(barePipe(c.capacity)))
			fmt.Printf("| %s | %d | %.0f | %.0f | %.1f | %.0f | %.1f |\n", name, n, ns[0], ns[1], ns[0]/ns[1], ns[2], ns[0]/ns[2])
		}
	}
}

func printLimiterTable(wanted *regexp.Regexp) {
	if !wanted.MatchString("gate.Limiter") {
		return
	}
	fmt.Print("\n| Limit per second | Burst | Callers | gate.Limiter | x/time/rate | Ratio |\n|--:|--:|--:|--:|--:|--:|\n")
	for _, c := range []struct{ limit, burst, callers int }{{500, 1, 1}, {10_000, 1, 50}, {100_000, 10, 1000}} {
		ours := passedInASecond(c.callers, gate.NewLimiter(time.Second/time.Duration(c.limit), c.burst).Wait)
		theirs := passedInASecond(c.callers, rate.NewLimiter(rate.Limit(c.limit), c.burst).WaitN)
		fmt.Printf("| %d | %d | %d | %.0f | %.0f | %.2f |\n", c.limit, c.burst, c.callers, ours, theirs, ours/theirs)
	}
}

func passedInASecond(callers int, wait func(context.Context, int) error) float64 {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var passed atomic.Int64
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			for ctx.Err() == nil && wait(ctx, 1) == nil {
				passed.Add(1)
			}
		})
	}
	wg.Wait()
	return float64(passed.Load())
}
