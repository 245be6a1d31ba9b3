package simtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/explore"
)

// delayDefault is the time slice of the Go scheduler: any goroutine may have to wait that long.
const delayDefault = 10 * time.Millisecond

// SlowTasks lets every timer, sleeps included, overtake a runnable task by up to limit. The
// scenario must not assert exact virtual times. A limit of 0 turns delays off, also the default
// ones; a negative limit panics.
func SlowTasks(limit time.Duration) Option {
	if limit < 0 {
		panic(fmt.Sprintf("simtest: SlowTasks limit is %v, minimum is 0", limit))
	}
	return func(o *options) { o.delay = sim.Delay{Limit: limit} }
}

// drawDelay picks one of the delays that r has found, or returns the zero Delay. Half of them are
// overtaken once; the rest spread over orders of magnitude, to outlast fast tickers.
func drawDelay(r *sim.Report) sim.Delay {
	if len(r.Delays) == 0 {
		return sim.Delay{}
	}
	random := rand.New(rand.NewPCG(r.Seed, r.Hash))
	d := r.Delays[random.IntN(len(r.Delays))]
	d.Timers = 1 + random.IntN(2)*random.IntN(2<<random.IntN(12))
	return d
}

// failure returns r's error, unless the run was only abandoned because of its delay.
func failure(r *sim.Report) error {
	if r.Schedule.Delay.Timers > 0 && errors.Is(r.Err, sim.ErrCut) {
		return nil
	}
	return r.Err
}

// checkDelays repeats the seed of the i-th run with the i-th delay.
func (o *options) checkDelays(t testing.TB, scenario Scenario, delays []sim.Delay, fired map[string]int) {
	t.Helper()
	for i, d := range delays {
		if d.Limit == 0 {
			continue
		}
		seed, w := o.seed+uint64(i), o.walks[i%len(o.walks)]
		w.Begin(seed)
		r := sim.Run(seed, scenario, o.with(sim.With(w), sim.Delayed(d))...)
		if failure(r) != nil {
			o.report(t, scenario, r, w.String(), o.runs+i+1)
			return
		}
		o.count(r, fired)
	}
}

// exploreDelays explores all schedules under each delay in turn, with each number of timers that
// can overtake it. It reports whether any timer did.
func (o *options) exploreDelays(t testing.TB, scenario Scenario, delays []sim.Delay, fired map[string]int) (overtaken bool) {
	t.Helper()
	for runs := 0; len(delays) > 0; {
		if runs >= o.runs {
			o.delaysLeft(t, len(delays))
			break
		}
		d, reached := delays[0], false
		d.Timers++
		res, err := explore.All(scenario, explore.Config{RunsMax: o.runs - runs, Options: o.with(sim.Delayed(d)), OnRun: func(r *sim.Report) error {
			reached = reached || r.Overtaken == d.Timers
			o.count(r, fired)
			return failure(r)
		}})
		switch runs += res.Runs; {
		case err != nil:
			t.Fatalf("simtest: %v", err)
		case res.Failed != nil:
			o.report(t, scenario, res.Failed, "exploration", runs)
		case res.Complete:
			delays = delays[1:]
		}
		if reached {
			delays, overtaken = append(delays, d), true
		}
	}
	return overtaken
}

// delaysLeft fails t only if the test asked for delays.
func (o *options) delaysLeft(t testing.TB, n int) {
	t.Helper()
	say := t.Fatalf
	if o.delay.Hidden {
		say = t.Logf
	}
	say("simtest: %d runs were not enough to explore all slow tasks, %d delays are left: raise Runs", o.runs, n)
}
