package host

import (
	"context"
	"time"

	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// The bounds of Config.LimitTransfers.
const (
	overdueGrace      = 2 * time.Minute
	overdueRateMin    = 16 << 10 // bytes a second
	overduePublicLags = 4096     // heights beyond Config.Keep
)

// overdueTransfers implements Config.LimitTransfers. Each request for chunks keeps its snapshot for another
// minute, and with it the later decisions. So a peer could hold up pruning with one request a minute.
type overdueTransfers struct {
	since stm.Var[map[snapshot.Name]time.Duration] // on the monotonic clock; when a snapshot was first found to hold up pruning
}

// without returns the names whose chunks a peer may still have. Those always include the newest ones, which
// are kept in any case. retained is the height from which Config.Keep keeps the decisions.
func (o *overdueTransfers) without(ctx context.Context, k *snapshot.Keeper, names []snapshot.Name, retained uint64, member bool) []snapshot.Name {
	now := env.ClockOf(ctx).Elapsed()
	return stm.Peek(ctx, func(tx *stm.Tx) []snapshot.Name {
		latest, _ := k.Latest(tx) // the older ones have about its size
		limit := overdueGrace + time.Duration(latest.Size/overdueRateMin)*time.Second
		first, since := 0, map[snapshot.Name]time.Duration{}
		for i, name := range names[:max(len(names)-sharedSnapshotsKept, 0)] {
			if name.Index >= retained {
				break
			}
			began, known := o.since.Get(tx)[name]
			if !known {
				began = now
			}
			since[name] = began
			if now-began > limit || !member && retained-name.Index > overduePublicLags {
				first = i + 1
			}
		}
		o.since.Set(tx, since)
		return names[first:]
	})
}
