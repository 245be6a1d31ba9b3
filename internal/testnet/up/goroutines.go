package up

import (
	"context"
	"fmt"
	"runtime/pprof"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
)

// runLabel is the profiler label of a run's goroutines. A goroutine inherits the labels of the one
// that starts it, so the label tells a run's goroutines from others in the same process.
const runLabel = "testnet-run"

// leftGoroutines calls f, and reports the goroutines that it started and that are still running
// limit after it has returned. Libraries end some of theirs only after Close has returned.
func leftGoroutines(ctx context.Context, limit time.Duration, f func(context.Context) error) (leaks []string, err error) {
	id := strconv.FormatUint(env.Rand(ctx).Uint64(), 16)
	pprof.Do(ctx, pprof.Labels(runLabel, id), func(ctx context.Context) { err = f(ctx) })
	if err != nil {
		return nil, err
	}
	// The pauses are added up, so that time in which the process is suspended does not count.
	const pause = 5 * time.Millisecond
	for waited := time.Duration(0); ; waited += pause {
		left := goroutinesOf(id)
		if left == 0 {
			return nil, nil
		}
		if waited >= limit {
			return []string{fmt.Sprintf("%d goroutines", left)}, nil
		}
		_ = env.Sleep(env.WithoutCancel(ctx), pause) // cannot fail: the context never ends
	}
}

// goroutinesOf counts the goroutines of a run. The profile has a line "COUNT @ ADDRESSES" for each
// group of goroutines, and then a line with their labels.
func goroutinesOf(id string) (total int) {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // cannot fail: it writes to memory
	label, previous := fmt.Sprintf("%q:%q", runLabel, id), ""
	for line := range strings.Lines(profile.String()) {
		if strings.HasPrefix(line, "# labels: ") && strings.Contains(line, label) {
			count, _, _ := strings.Cut(previous, " ")
			n, _ := strconv.Atoi(count)
			total += n
		}
		previous = line
	}
	return total
}
