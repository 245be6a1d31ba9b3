package node

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// warnEvery is how often a lasting condition is reported.
const warnEvery = time.Minute

// warn emits e unless a warning on the same topic was emitted within warnEvery. Topics are
// constants, so peers can fill neither the log nor the table of topics.
func (n *Node[S, X]) warn(ctx context.Context, topic string, e PeerEvent) {
	now := env.ClockOf(ctx).Elapsed()
	due, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		warned := n.warned.Get(tx)
		if last, ok := warned[topic]; ok && now-last < warnEvery {
			return false
		}
		n.warned.Set(tx, with(warned, topic, now))
		return true
	})
	if err == nil && due {
		n.emit(ctx, e)
	}
}
