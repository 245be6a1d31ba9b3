//go:build wide

package scenarios

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

// meanLatency has callers write one command after another, beginning at different times within a span.
// A command with a key is a log entry of its own, as that of a separate client is.
func (m *member) meanLatency(callers int, span time.Duration, keyed bool) time.Duration {
	const rounds = 8
	w := m.world
	var tasks []*registry.Task[time.Duration]
	for i := range callers {
		d := deposit{Name: fmt.Sprintln(callers, keyed, i)}
		tasks = append(tasks, registry.Fork(w.scope, "caller", func(ctx context.Context) (_ time.Duration, err error) {
			began := env.Now(ctx)
			for round := range rounds {
				var balance int
				if keyed {
					balance, err = m.ProposeOnce(ctx, fmt.Sprint(d.Name, round), d)
				} else {
					balance, err = m.Propose(ctx, d)
				}
				w.NoError(err)
				w.Equal(round+1, balance)
			}
			return env.Now(ctx).Sub(began), nil
		}))
		w.sleep(span / time.Duration(callers))
	}
	var total time.Duration
	for _, task := range tasks {
		took, err := task.Wait(w.soon())
		w.NoError(err)
		total += took
	}
	return total / time.Duration(callers*rounds)
}

func TestBusyServiceAnswersAlmostAsFastAsAnIdleOne(t *testing.T) {
	for _, latency := range []time.Duration{100 * time.Microsecond, 5 * time.Millisecond} {
		simulate(t, func(w *world) {
			w.net = simnet.New(simnet.Config{Latency: latency})
			leader := w.newService(raft.Protocol(), 3, plainBank)[0]
			alone := leader.meanLatency(1, 0, false)
			for _, keyed := range []bool{false, true} {
				busy := leader.meanLatency(48, alone, keyed)
				t.Logf("%v alone, %v beside others; keyed: %t", alone, busy, keyed)
				w.Less(busy, alone+1500*time.Microsecond, "a sync takes 1 ms")
			}
		})
	}
}
