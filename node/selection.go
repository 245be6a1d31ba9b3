package node

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/execution"
)

// Proposal describes a block that the node may propose, for Config.Select.
type Proposal[S, X any] struct {
	Parent   chain.Tip
	State    S // after Parent, which may not be final yet
	Slot     chain.Slot
	BytesMax int // of the block's transactions

	// Pending is the whole mempool in the default order, which is valid on State. Select may reorder the
	// slice, but must not change the transactions.
	Pending []mempool.Entry[X]
}

// selector returns Config.Select for a builder, or nil.
func (pr *proposer) selector() execution.Selector {
	if pr.cfg.Select == nil {
		return nil
	}
	return func(b *execution.Builder, pending []mempool.Entry[any]) [][]byte {
		return pr.cfg.Select(Proposal[any, any]{b.On.Tip, b.On.State, b.Slot, b.BodyBytesMax, pending})
	}
}
