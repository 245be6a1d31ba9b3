package simtest

import (
	"maps"
	"slices"
	"testing"

	"github.com/synodkit/synod/sim"
)

// Check runs scenario under many schedules and seeds and fails t at the first run that fails.
func Check(t testing.TB, scenario Scenario, opts ...Option) {
	t.Helper()
	o := configure(300, opts)
	if replayed(t, scenario, o) {
		return
	}
	fired, switches := map[string]int{}, 0 // by what was armed or sought
	var delays []sim.Delay
	for i := range o.runs {
		seed, w := o.seed+uint64(i), o.walks[i%len(o.walks)]
		w.Begin(seed)
		r := sim.Run(seed, scenario, o.with(sim.With(w), sim.FindDelays(o.delay))...)
		if r.Err != nil {
			o.report(t, scenario, r, w.String(), i+1)
			return
		}
		if i%againEvery == 0 {
			o.again(t, scenario, r, i == 0)
		}
		o.count(r, fired)
		switches += r.Switches - 1
		delays = append(delays, drawDelay(r))
	}
	o.checkDelays(t, scenario, delays, fired)
	if switches <= 0 {
		t.Fatal("simtest: nothing was checked: no run had two tasks")
	}
	o.allFired(t, fired)
}

func (o *options) with(opts ...sim.Option) []sim.Option {
	if !o.noReruns {
		opts = append(opts, sim.Reruns())
	}
	return append(append(opts, sim.Fair(), sim.DetectHangs()), o.sim...)
}

// allFired fails t if a fault was armed and never came about.
func (o *options) allFired(t testing.TB, fired map[string]int) {
	t.Helper()
	for _, site := range o.faults {
		if fired["fault "+site] == 0 {
			t.Fatalf("simtest: the fault at %s never came about: no run asked for it, or its probability is too small", site)
		}
	}
	for _, what := range slices.Sorted(maps.Keys(fired)) {
		if fired[what] == 0 {
			t.Fatalf("simtest: the %s never came about in any run", what)
		}
	}
}

// count adds what came about in r.
func (o *options) count(r *sim.Report, fired map[string]int) {
	for site, n := range r.Faults {
		fired["fault "+site] += n
	}
	for name, n := range r.Seen {
		fired["state "+name] += n
	}
}

// againEvery runs one is made twice.
const againEvery = 16

// again makes a run again, for the first in a place where escapes show, and compares.
func (o *options) again(t testing.TB, scenario Scenario, first *sim.Report, guarded bool) {
	t.Helper()
	var r *sim.Report
	again := func(*testing.T) {
		r = sim.Run(first.Seed, scenario, o.with(sim.With(sim.Replay(first.Schedule)), sim.Guard())...)
	}
	left := ""
	if tt, ok := t.(*testing.T); ok && guarded {
		left = bubbled(tt, again)
	} else {
		again(nil)
	}
	switch {
	case r.Err != nil:
		t.Fatalf("simtest: %v", r.Err)
	case left != "":
		t.Fatalf("simtest: goroutines outlive the run: start them with registry's Scope.Go, or Fork\n%s", left)
	}
	if err := first.Same(r); err != nil {
		t.Fatalf("simtest: %v", o.divergence(scenario, first, err))
	}
}

// divergence is err, or better where two runs of one schedule part.
func (o *options) divergence(scenario Scenario, r *sim.Report, err error) error {
	run := func() *sim.Report {
		return sim.Run(r.Seed, scenario, o.with(sim.With(sim.Replay(r.Schedule)), sim.Record())...)
	}
	for range 20 {
		if err := run().Same(run()); err != nil {
			return err
		}
	}
	return err
}
