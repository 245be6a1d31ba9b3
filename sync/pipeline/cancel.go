package pipeline

import (
	"context"

	"github.com/synodkit/synod/env"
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

// cancelAfter cancels the calls for jobs after seq. No further job may start.
func cancelAfter(ctx context.Context, all []*worker, seq uint64, cause error) {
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
