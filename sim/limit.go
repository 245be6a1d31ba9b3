package sim

import (
	"fmt"
	"slices"
	"time"
)

// TimeMax ends the run with a TimeLimitError before virtual time passes d. It replaces the limit
// of DetectHangs; 0 means no limit at all. It panics if d is negative.
func TimeMax(d time.Duration) Option {
	if d < 0 {
		panic(fmt.Sprintf("sim: TimeMax is %v, minimum is 0", d))
	}
	return func(e *engine) { e.timeLimit = timeLimit{max: d} }
}

// DetectHangs is a TimeMax that needs no tuning. It divides the run into periods of a million timer
// instants, or of a week with at least 20,000. The run fails after a period in which a task waited
// for Vars throughout the second half, or after ten periods. A period does not count if a timer
// from its first half is still pending, so long sleeps and deadlines are waited out.
func DetectHangs() Option { return func(e *engine) { e.timeLimit = timeLimit{adaptive: true} } }

const (
	periodTime     = 7 * 24 * time.Hour
	periodMovesMin = 20_000
	periodMovesMax = 1_000_000
	periodsMax     = 10
)

type timeLimit struct {
	max      time.Duration
	adaptive bool
	began    time.Duration // the current period
	moves    int           // before it
	periods  int
}

// TimeLimitError reports a run that timers kept alive up to its limit of virtual time, as when
// tasks deadlock beside a heartbeat.
type TimeLimitError struct {
	Limit   time.Duration
	Stuck   []string      // tasks that have waited without a timer for at least half of that time
	Since   time.Duration // when the last of them began to wait
	Waiting []Wait
	Cycle   []string // as in DeadlockError
}

// Error names the stuck tasks and gives the wait graph.
func (e *TimeLimitError) Error() string {
	text := fmt.Sprintf("sim: not finished after %v of virtual time (sim.TimeMax sets the limit);", e.Limit)
	if len(e.Stuck) > 0 {
		text += fmt.Sprintf(" possible deadlock, stuck since %v: %q;", e.Since, e.Stuck)
	}
	return text + (&DeadlockError{e.Waiting, e.Cycle}).Graph()
}

// Kind is the same for all such errors; see shrink.Kind.
func (e *TimeLimitError) Kind() string { return "time limit" }

// checkTime returns an error if time must not move on to next.
func (e *engine) checkTime(next time.Duration) error {
	l := &e.timeLimit
	if l.max > 0 && next > l.max {
		return e.outOfTime(l.max, l.max/2)
	}
	moves, elapsed := e.moves-l.moves, e.now-l.began
	// An exploration keeps every step in memory, so its periods are the shortest.
	if !l.adaptive || moves < periodMovesMin || moves < periodMovesMax && elapsed < periodTime && !e.alone {
		return nil
	}
	middle := l.began + elapsed/2
	l.began, l.moves = e.now, e.moves
	if slices.ContainsFunc(e.timers, func(t entry) bool { return t.set < middle && !t.beside }) {
		return nil
	}
	blocked := func(t *Task) bool { return t.stuckSince(middle) && waitsForVars(t.token) }
	if l.periods++; l.periods < periodsMax && !slices.ContainsFunc(e.tasks, blocked) {
		return nil
	}
	return e.outOfTime(e.now, middle)
}

func (t *Task) stuckSince(at time.Duration) bool {
	return !t.beside && t.at < 0 && t.lastRan <= at && (t.alarm.token == nil || t.alarm.at == never)
}

func (e *engine) outOfTime(limit, stuckSince time.Duration) error {
	err := &TimeLimitError{Limit: limit, Waiting: e.waiting(), Cycle: e.cycle()}
	for _, t := range e.tasks {
		if t.stuckSince(stuckSince) {
			err.Stuck, err.Since = append(err.Stuck, t.label()), max(err.Since, t.lastRan)
		}
	}
	slices.Sort(err.Stuck)
	return err
}
