package cluster

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// WaitStep is the most that one suspension of the process can take from a time limit.
const WaitStep = time.Second

// Within waits until a condition holds or the limit has passed, and reports whether it holds. It
// waits in steps, so that time during which the process was suspended does not count.
func Within(ctx context.Context, limit time.Duration, holds func(*stm.Tx) bool) (bool, error) {
	for {
		until := env.Now(ctx).Add(min(limit, WaitStep))
		held, err := stm.Query(ctx, func(tx *stm.Tx) bool {
			held := holds(tx)
			tx.Check(held || env.Reached(tx, until))
			return held
		})
		if limit -= WaitStep; held || err != nil || limit <= 0 {
			return held, err
		}
	}
}

// poll is Within for a condition that only a request to a node can test.
func poll(ctx context.Context, limit time.Duration, holds func() (bool, error)) (bool, error) {
	const pause = 100 * time.Millisecond
	for ; ; limit -= pause {
		if held, err := holds(); held || err != nil || limit <= 0 {
			return held && err == nil, err
		}
		if err := env.Sleep(ctx, pause); err != nil {
			return false, err
		}
	}
}
