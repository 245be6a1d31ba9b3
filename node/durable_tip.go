package node

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// syncsPerPeriod is how often the store is synced at most while the chain grows by one trust period.
const syncsPerPeriod = 16

// keepTipDurable syncs the store whenever the tip has moved by a small part of the trust period. Decided
// blocks are stored without a sync, and a full node signs nothing that would cause one. A crash could
// then take a quiet chain back to a block that is older than the period, and the node would need a pin.
func (v *chainView) keepTipDurable(ctx context.Context) error {
	step := chain.Slot(max(v.cfg.CatchUp.TrustPeriod/syncsPerPeriod/v.cfg.Genesis.SlotLength, 1))
	for next := chain.Slot(1); ; {
		slot, err := stm.Query(ctx, func(tx *stm.Tx) chain.Slot {
			slot := v.Tip(tx).Point.Slot
			tx.Check(slot >= next)
			return slot
		})
		if err != nil {
			return err
		}
		ticket, err := v.cfg.Store.Apply(ctx, new(store.Batch), store.Durable)
		if err == nil {
			err = ticket.Wait(ctx)
		}
		if err != nil {
			return fmt.Errorf("node: syncing the newest blocks: %w", err)
		}
		next = slot + step
	}
}
