package node

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/health"
)

const churnWindow = 256 // blocks

// churn warns if over a tenth of the blocks of the last window have changed the validators.
type churn struct {
	height  chain.BlockNo // at the start of the current window
	changes uint64        // at that height
	warning health.Condition
}

func (c churn) next(height chain.BlockNo, changes uint64) churn {
	if height < c.height+churnWindow {
		return c
	}
	next := churn{height: height, changes: changes}
	if 10*(changes-c.changes) > uint64(height-c.height) {
		next.warning = health.Condition{
			Kind: health.ValidatorChurn, Warning: true,
			Cause:  "over a tenth of the recent blocks have changed the validators; every node keeps such blocks for ever, and every new node downloads them",
			Remedy: "have the application change weights only once per period",
		}
	}
	return next
}
