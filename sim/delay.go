package sim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// SlowTasks delays each step, with the given probability, by a random time of up to limit. Timers
// can then overtake runnable tasks, and a busy loop lets time pass. The delays follow from the
// seed. It panics unless the probability is from 0 to 1 and limit is positive.
func SlowTasks(probability float64, limit time.Duration) Option {
	if !(probability >= 0 && probability <= 1) || limit <= 0 {
		panic(fmt.Sprintf("sim: SlowTasks(%v, %v): want a probability from 0 to 1 and a positive limit", probability, limit))
	}
	return func(e *engine) { e.slow = slowTasks{probability, limit} }
}

type slowTasks struct {
	probability float64
	limit       time.Duration
}

// slowDown applies SlowTasks to the step that t is about to take, and reports whether t must wait.
func (e *engine) slowDown(t *Task) bool {
	if e.slow.probability == 0 || t.slowed {
		t.slowed = false
		return false
	}
	if t.slowness == nil {
		t.slowness = rand.New(rand.NewPCG(e.seed, streamSlow^t.id))
	}
	if t.slowed = t.slowness.Float64() < e.slow.probability; t.slowed {
		e.hold(t, "a processor")
		e.add(&timer{at: later(e.now, 1+time.Duration(t.slowness.Int64N(int64(e.slow.limit)))), held: t})
	}
	return t.slowed
}

// Delay holds one runnable task back so that timers overtake it. The zero Delay does nothing.
type Delay struct {
	Path   string        // of the task; see Task.Path
	Step   int           // which of its steps is delayed, from 1
	Timers int           // the task resumes when timers have fired at this many instants,
	Limit  time.Duration // or sooner, if the next timer is later than this after the delay began

	// Hidden keeps the delay from programs that rely on exact virtual time. Only timeouts overtake
	// the task, never a plain sleep, and once one has, a call of env.Now ends the run with ErrCut.
	Hidden bool
}

// Delayed applies d to the run. With a Scheduler, Report.Schedule includes it.
func Delayed(d Delay) Option {
	return func(e *engine) {
		e.delay.Delay = d
		e.delay.id, _ = pathID(d.Path)
	}
}

// FindDelays lists in Report.Delays the steps that a timer could overtake, as copies of like with
// Path and Step filled in. It does not change the run.
func FindDelays(like Delay) Option { return func(e *engine) { e.finder = &delayFinder{like: like} } }

// delay is the progress of a run's Delay.
type delay struct {
	Delay
	id        uint64
	task      *Task // while it is held
	began     time.Duration
	overtaken int
}

// beginDelay holds t if this is the step to be delayed, and reports whether it did.
func (e *engine) beginDelay(t *Task) bool {
	d := &e.delay
	if t.id != d.id || t.steps != d.Step || d.Timers < 1 {
		return false
	}
	d.task, d.began = t, e.now
	e.hold(t, "a processor")
	return true
}

// continueDelay is called between steps. Once only the delayed task could run, it moves time on or
// ends the delay.
func (e *engine) continueDelay() {
	d := &e.delay
	for d.task != nil && !e.finished() && (len(e.ready) == 0 || e.busy()) {
		overtakes := len(e.ready) == 0 && e.overtakes(d.Limit-(e.now-d.began), d.Hidden)
		if overtakes {
			d.overtaken++
			e.advance()
			e.besides()
		} else if e.alone {
			e.fail(ErrCut) // a shorter delay covers this schedule
		}
		if !overtakes || d.overtaken == d.Timers {
			e.release(d.task)
			d.task = nil
		}
	}
}

// overtakes reports whether the next timers may overtake a task.
func (e *engine) overtakes(within time.Duration, timeoutsOnly bool) bool {
	return e.timerWithin(within) && (!timeoutsOnly || e.timers.timeoutsFirst(0))
}

// timeoutsFirst reports whether, below index i, all timers of the earliest instant are timeouts.
func (h timers) timeoutsFirst(i int) bool {
	return i >= len(h) || h[i].at != h[0].at || h[i].isTimeout() && h.timeoutsFirst(2*i+1) && h.timeoutsFirst(2*i+2)
}

// isTimeout reports whether t ends a context, or a wait that a write could also end.
func (t *timer) isTimeout() bool { return t.task != nil || !t.beside && waitsForVars(t.token) }

// abandon ends the run from the running task, and does not return.
func (e *engine) abandon() {
	e.fail(ErrCut)
	e.yield(e.cur)
}

// delayFinder collects the steps of those instants at which a timer is about to fire.
type delayFinder struct {
	like  Delay
	steps []taken // each is the n-th step of t
	kept  int     // steps of earlier instants
	near  bool    // a timer could overtake the steps of this instant
}

func (f *delayFinder) step(t *Task) {
	if f != nil {
		f.steps = append(f.steps, taken{t, t.steps})
	}
}

func (f *delayFinder) timerSet(t *timer, now time.Duration) {
	if f != nil && !f.near {
		f.near = t.at-now <= f.like.Limit && (!f.like.Hidden || t.isTimeout())
	}
}

func (f *delayFinder) endInstant(e *engine) {
	if f == nil {
		return
	}
	if f.near {
		f.kept = len(f.steps)
	}
	f.steps, f.near = f.steps[:f.kept], e.overtakes(f.like.Limit, f.like.Hidden)
}

func (f *delayFinder) found(e *engine) []Delay {
	if f == nil {
		return nil
	}
	f.endInstant(e)
	delays, paths := make([]Delay, len(f.steps)), map[*Task]string{}
	for i, s := range f.steps {
		if paths[s.t] == "" {
			paths[s.t] = s.t.Path()
		}
		delays[i] = f.like
		delays[i].Path, delays[i].Step = paths[s.t], s.n
	}
	return delays
}
