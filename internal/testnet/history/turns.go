package history

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sync/gate"
)

const (
	// workShare is the inverse of the part of the time in which the readers of one port may work.
	workShare = 4
	// restAhead is the rest that they may owe without pausing, so that a few requests wait for no timer.
	restAhead = 50 * time.Millisecond
	// restMax keeps a suspended process from resting for several times its suspension.
	restMax = time.Second
)

// turns keeps readers from taking the processors that consensus needs. Streams ask for work without end,
// so a limit on their number would not be enough. Nobody waits for a client or a block during a turn.
type turns struct {
	lock   *gate.Semaphore
	rested time.Time // when the work so far has had its rest; under lock
}

func newTurns() *turns { return &turns{lock: gate.NewSemaphore(1)} }

// take runs work in its turn.
func (t *turns) take(ctx context.Context, work func() error) error {
	return t.lock.With(ctx, 1, func(ctx context.Context) error {
		if owed := t.rested.Sub(env.Now(ctx)); owed > restAhead {
			if err := env.Sleep(ctx, min(owed, restMax)); err != nil {
				return err
			}
		}
		start := env.Now(ctx)
		err := work()
		if t.rested.Before(start) {
			t.rested = start
		}
		t.rested = t.rested.Add(min(workShare*env.Now(ctx).Sub(start), restMax))
		return err
	})
}
