package sim

import "time"

// Fair overrides a Scheduler that starves a runnable task, as Go's preemption would. It steps in
// only after 10,000 steps at one instant, or an eighth of StepsMax if that is less. At StepsMax it
// also lets timers interrupt busy tasks, up to ten times and for 10ms in all. It has no effect on
// an exploration.
func Fair() Option { return func(e *engine) { e.preemption.on = true } }

const (
	timeSlice     = 10 * time.Millisecond // of the Go scheduler
	sliceSteps    = 10_000
	interruptsMax = 10
	starvedRounds = 8 // a task is starved once each runnable task could have taken this many steps
)

type preemption struct {
	on         bool
	interrupts int
	elapsed    time.Duration // during interrupts
}

// busy reports whether the current instant has lasted so long that a task may be spinning.
func (e *engine) busy() bool { return e.instant > min(sliceSteps, e.stepsMax/8) }

// preempt returns the index of a starved task if there is one, and otherwise picked.
func (e *engine) preempt(picked int) int {
	if !e.preemption.on || !e.busy() {
		return picked
	}
	since := e.steps - starvedRounds*len(e.ready)
	for i, t := range e.ready {
		if t.runnableSince < since {
			picked, since = i, t.runnableSince
		}
	}
	return picked
}

// interrupt fires the next timers although tasks are runnable, and reports whether it did.
func (e *engine) interrupt() bool {
	p := &e.preemption
	if !p.on || e.alone || p.interrupts == interruptsMax || !e.timerWithin(timeSlice-p.elapsed) {
		return false
	}
	p.interrupts++
	p.elapsed += e.timers[0].at - e.now
	return e.advance()
}
