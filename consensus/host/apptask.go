package host

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/stm"
)

// job runs on the application's task. It must not touch the components' state, and leaves that to its
// result, which runs on the host's task.
type (
	job       func(ctx context.Context) (jobResult, error)
	jobResult func(ctx context.Context) error
)

// appTask makes all calls of the application, one job at a time.
type appTask struct {
	job    *stm.Var[job]
	result *stm.Var[jobResult]
	alarm  alarm // for the next look

	// These belong to the host's task.
	busy     string        // what the application does, or empty
	staged   job           // until the next flush
	worked   time.Duration // on the last job, without pauses of the process
	lookedAt time.Time     // when worked was last updated
}

// lookEvery is how often the host wakes during a job. A gap of twice that length is a pause of the process.
const lookEvery = time.Second

func newAppTask(name string) *appTask {
	return &appTask{
		job:    stm.NewVar[job](nil).Label(name + " job"),
		result: stm.NewVar[jobResult](nil).Label(name + " job result"),
		alarm:  newAlarm(name + " job alarm"),
	}
}

func (a *appTask) run(ctx context.Context) error {
	for {
		next, err := stm.Atomically(ctx, a.takeJob)
		if err != nil {
			return err
		}
		result, err := next(ctx)
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			return ctx.Err() // the application is shutting down too
		}
		if err != nil {
			return err
		}
		a.result.Store(ctx, result)
	}
}

// takeJob waits with ErrRetry, which is cheaper than the panic of Check.
func (a *appTask) takeJob(tx *stm.Tx) (job, error) {
	next := a.job.Get(tx)
	if next == nil {
		return nil, stm.ErrRetry
	}
	a.job.Set(tx, nil)
	return next, nil
}

func (a *appTask) free() bool { return a.busy == "" }

// start stages a job. The task must be free.
func (a *appTask) start(what string, j job) { a.busy, a.staged, a.worked = what, j, 0 }

func (a *appTask) lookDue(tx *stm.Tx) bool { return !a.free() && a.alarm.rung(tx) }

// look is called whenever the host wakes, and counts the time since the last call towards the job.
func (a *appTask) look(now time.Time) {
	a.worked += min(max(now.Sub(a.lookedAt), 0), 2*lookEvery)
	a.lookedAt = now
}

func (a *appTask) publish(tx *stm.Tx) {
	if a.staged != nil {
		a.job.Set(tx, a.staged)
	}
	if !a.free() {
		a.alarm.ringBy(tx, a.lookedAt.Add(lookEvery))
	}
}

func (a *appTask) takeResult(tx *stm.Tx) jobResult {
	result := a.result.Get(tx)
	if result != nil {
		a.result.Set(tx, nil)
	}
	return result
}

func (a *appTask) published() { a.staged = nil }

// finish frees the task, and acts on the result of its job.
func (a *appTask) finish(ctx context.Context, result jobResult) error {
	a.busy = ""
	return result(ctx)
}

func noResult(context.Context) error { return nil }

// planFlag is raised by a component when an open request may have become ready or useless.
type planFlag struct{ raised bool }

func (f *planFlag) raise() { f.raised = true }

func (f *planFlag) take() (raised bool) {
	raised, f.raised = f.raised, false
	return raised
}
