package payment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
)

const (
	retryDefault = 30 * time.Second
	pauseMin     = 20 * time.Millisecond
	pauseMax     = time.Second
)

// Retry repeats an attempt until it succeeds, fails for good, or has kept failing for a limit, whose
// default is 30s. Waiting for a final block is no failure. A 404 is one like any other, since a proxy may
// give it while it has no route to the node.
func Retry(ctx context.Context, limit time.Duration, attempt func() error) error {
	var failingSince time.Time
	for pause := pauseMin; ; pause = min(pause*5/4, pauseMax) {
		switch err := attempt(); {
		case err == nil, errors.As(err, new(permanent)):
			return err
		case env.Sleep(ctx, pause) != nil:
			return fmt.Errorf("%w (%v)", ctx.Err(), err)
		case errors.Is(err, errWaiting):
			failingSince = time.Time{}
		case failingSince.IsZero():
			failingSince = env.Now(ctx)
		case env.Since(ctx, failingSince) >= cmp.Or(limit, retryDefault):
			return err
		}
	}
}
