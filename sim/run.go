package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/sim/record"
)

// Report is what a run has shown.
type Report struct {
	Seed      uint64
	Hash      uint64         // of every step: task, time, choice and effect
	Steps     int            // scheduling decisions
	Switches  int            // steps that ran another task than the one before
	Elapsed   time.Duration  // virtual
	Err       error          // the scenario's error, or *DeadlockError, *PanicError, ErrGoexit, ErrEndless, *LeakError, *TimeLimitError
	Record    *record.Run    // what the steps did, with Record; package view draws it
	Trace     []string       // the same as text, one line a step
	Schedule  Schedule       // with With
	Incidents []Incident     // in order; with With
	Faults    map[string]int // how often each fault that was armed, as by Fail, came about
	Seen      map[string]int // how often what was looked for, as by property.Sometimes, was seen
	Delays    []Delay        // with FindDelays
	Overtaken int            // instants at which timers overtook the task of a Delay
}

// Option changes how a run is made.
type Option func(*engine)

// Record keeps the steps in Report.Record and as text in Report.Trace, and for each Var who changed it last, which wait graphs show.
// Reports then also give the file and line at which each task waits and each Var was created.
func Record() Option {
	return func(e *engine) {
		e.book = newBook()
		e.fullBook = e.book
		e.writers = map[uint32][]*Task{}
	}
}

// Races lets the race detector see the tasks of a run as it would see them in production: a race between two of them is found under every
// schedule in which it is one, although they never run at once. Without -race it changes nothing; with it, steps cost some ten times as much.
// Hashes are the same.
func Races() Option { return func(e *engine) { e.races = true } }

// StepsMax limits the steps of one instant of virtual time, by default a million. A run that reaches it ends with
// ErrEndless.
func StepsMax(n int) Option { return func(e *engine) { e.stepsMax = n } }

// Run runs scenario in a world of its own and returns when every task of it has ended. The same seed and the same
// program give the same Report, whatever else the process does. The run ends when scenario returns or a task fails.
func Run(seed uint64, scenario func(ctx context.Context) error, opts ...Option) *Report {
	if seam.Running() && seam.OnTask() {
		panic("sim: Run inside a simulated task")
	}
	e := &engine{
		num:      seam.NextNum(),
		seed:     seed,
		schedule: rand.New(rand.NewPCG(seed, streamSchedule)),
		draws:    rand.New(rand.NewPCG(seed, streamWorkload)),
		chances:  rand.New(rand.NewPCG(seed, streamFaults)),
		hash:     hashStart,
		stepsMax: 1_000_000,
		watch:    watch{limit: stuckAfter},
	}
	e.supervision = newSupervision()
	for _, o := range opts {
		o(e)
	}
	defer e.open()()
	defer e.enter()()
	if e.book != nil {
		defer seam.WantSites()()
	}
	e.root = seam.Root(e.face)
	if e.guard != nil {
		e.root.OnDeadline(e.guard.noteRealTimeout)
	}
	var err error
	program := ordered(func() { err = scenario(e.root) })
	e.begin(e.child(nil, "main", func() {
		e.outside(program)
		e.fail(err)
		e.mainDone = true
	}))
	done := make(chan any, 1)
	go e.drive(done)
	if stuck := e.wait(done); stuck != nil {
		e.over.Store(true)
		return &Report{Seed: seed, Err: stuck}
	}
	e.over.Store(true)
	e.root.End(errOver)
	return e.report()
}

func (e *engine) report() *Report {
	r := &Report{
		Seed: e.seed, Hash: uint64(e.hash), Steps: e.steps, Switches: e.switches, Elapsed: e.now, Err: e.err,
		Faults: e.fired(), Seen: e.seen, Delays: e.finder.found(e), Overtaken: e.delay.overtaken,
	}
	if e.sched != nil {
		r.Schedule, r.Incidents = e.recorded(), e.incidents
	}
	if e.book != nil {
		r.Record, r.Trace = &e.book.run, e.book.run.Lines()
	}
	return r
}

func (e *engine) enter() (leave func()) {
	if e.alone {
		return seam.EnterAlone(e.face)
	}
	return seam.Enter(e.num)
}

var errOver = errors.New("sim: the simulation has ended")
