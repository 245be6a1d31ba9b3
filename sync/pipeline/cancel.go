package pipeline

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// worker is what the other tasks of a Pool need to cancel the call of one task.
type worker struct {
	seq    *stm.Var[uint64]        // of the last job that it started, or 0
	cancel context.CancelCauseFunc // set before its first job
}

func newWorkers(n int) []*worker {
	all := make([]*worker, n)
	for i := range all {
		all[i] = &worker{seq: stm.NewVar(uint64(0))}
	}
	return all
}

// causeFor returns the cause with which a failure cancels other work, which must not take the
// failure for its own. It returns nil for nil.
func causeFor(failure error) error {
	if failure == nil {
		return nil
	}
	return &registry.AbortedError{Failure: failure}
}

// cancelAfter cancels the calls for jobs after seq, for a failure. No further job may start.
func cancelAfter(ctx context.Context, all []*worker, seq uint64, failure error) {
	cause := causeFor(failure)
	for _, w := range all {
		if w.seq.Load(ctx) > seq {
			w.cancel(cause)
		}
	}
}

// ended returns nil until ctx ends, and then an error that unwraps to ctx.Err() and to its cause.
func ended(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	return env.Sleep(ctx, 0)
}

// withCause adds the cause of ctx to an error that is only ctx.Err().
func withCause(ctx context.Context, err error) error {
	if err != nil && err == ctx.Err() {
		return ended(ctx)
	}
	return err
}
