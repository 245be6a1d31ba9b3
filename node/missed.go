package node

import (
	"context"
	"errors"

	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/stm"
)

// countMissed counts the messages of a topic.MissedError for Stats. The warnings cannot serve for that, since
// most of them are suppressed. Only the node's own attachments name protocols, so peers cannot fill the table.
func (a *alerts) countMissed(ctx context.Context, f mesh.Failed) {
	missed, ok := errors.AsType[*topic.MissedError](f.Err)
	if !ok {
		return
	}
	stm.Commit(ctx, func(tx *stm.Tx) {
		counts := a.missed.Get(tx)
		a.missed.Set(tx, with(counts, f.Protocol, counts[f.Protocol]+missed.Messages))
	})
}
