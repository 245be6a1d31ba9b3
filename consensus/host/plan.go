package host

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/stm"
)

// job runs on the application's task. It must not touch the runner's state, and leaves that to its
// result, which runs on the host's task.
type (
	job       func(ctx context.Context) (jobResult, error)
	jobResult func(ctx context.Context) error
)

// appTask makes all calls of the application, one job at a time.
type appTask struct {
	job    *stm.Var[job]
	result *stm.Var[jobResult]

	// These belong to the host's task.
	busy   string // what the application does, or empty
	staged job    // until the next flush
}

func newAppTask(name string) appTask {
	return appTask{job: stm.NewVar[job](nil).Label(name + " job"), result: stm.NewVar[jobResult](nil).Label(name + " job result")}
}

func (a *appTask) run(ctx context.Context) error {
	for {
		next, err := stm.Query(ctx, func(tx *stm.Tx) job {
			next := a.job.Get(tx)
			tx.Check(next != nil)
			a.job.Set(tx, nil)
			return next
		})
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
		if err := setVar(ctx, a.result, result); err != nil {
			return err
		}
	}
}

func (a *appTask) free() bool { return a.busy == "" }

func (a *appTask) start(what string, j job) { a.busy, a.staged = what, j }

func (a *appTask) publish(tx *stm.Tx) {
	if a.staged != nil {
		a.job.Set(tx, a.staged)
	}
}

func (a *appTask) takeResult(tx *stm.Tx) jobResult {
	result := a.result.Get(tx)
	if result != nil {
		a.result.Set(tx, nil)
	}
	return result
}

// plan goes through the open requests by priority. It gives the application the first job that is
// ready, lists the bodies that are missing, and drops those that nothing needs.
func (h *runner) plan(ctx context.Context) error {
	if !h.replan {
		return nil
	}
	h.replan, h.missing, h.status.Waiting = false, nil, ""
	clear(h.needed)
	planSnapshot := h.planSnapshot
	if h.streams != nil {
		planSnapshot = h.planStream
	}
	if err := planSnapshot(ctx); err != nil {
		return err
	}
	if err := h.planApply(ctx); err != nil {
		return err
	}
	h.planBuild()
	fetched := h.proposals
	if h.family.isDAG() {
		h.planBatches()
		fetched = nil
	}
	h.planValidations(ctx)
	h.planPrefer(ctx)
	for _, f := range fetched {
		for _, hash := range f.signed.Bodies {
			h.need(hash)
		}
	}
	h.feeds.incomplete = slices.DeleteFunc(h.feeds.incomplete, h.relayWhole)
	h.dropBodies(ctx, h.useless)
	if !h.app.free() {
		h.status.Waiting = h.app.busy
	}
	return nil
}
