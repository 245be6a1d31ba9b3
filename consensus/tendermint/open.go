package tendermint

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/synodkit/synod/store"
)

// keyGenesis holds the tip before the first height, and with it the first validators.
const keyGenesis = "tendermint/genesis"

// open reads the store and brings the application to its tip.
func (h *host) open(ctx context.Context) error {
	// An earlier Run may have left batches in the store's queue, and a killed process may have left
	// them unsynced. Stored votes are about to be sent, so they must survive a power loss.
	if err := h.write(ctx, new(store.Batch), store.Durable); err != nil {
		return err
	}
	first, stored, err := h.loadTips()
	if err != nil {
		return err
	}
	if err := h.loadAbstention(ctx); err != nil {
		return err
	}
	if err := h.restore(ctx, first); err != nil {
		return err
	}
	if !stored && h.snapshotAt == 0 { // the replay has confirmed it; after a snapshot nobody needs it
		raw, err := first.bytes()
		if err != nil {
			return err
		}
		var b store.Batch
		b.Put([]byte(keyGenesis), raw)
		if err := h.write(ctx, &b, store.Durable); err != nil {
			return err
		}
	}
	if err := errors.Join(h.recall(), h.loadJournal(), h.findOldest()); err != nil {
		return err
	}
	return h.publish(ctx, decisions{height: h.tip.height})
}

// write applies a batch and waits for it.
func (h *host) write(ctx context.Context, b *store.Batch, level store.Durability) error {
	ticket, err := h.config.Store.Apply(ctx, b, level)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// loadTips sets the tip. It returns the one before the first height, which is the zero tip if
// neither the store nor the configuration has it, and whether the store has it.
func (h *host) loadTips() (first tip, stored bool, err error) {
	if first, stored, err = h.loadTip(keyGenesis); err != nil {
		return tip{}, false, err
	}
	last, decided, err := h.loadTip(keyTip)
	if err != nil {
		return tip{}, false, err
	}
	configured, unconfigured := h.genesis()
	switch {
	case stored:
		if !decided && unconfigured == nil && !configured.set().Equal(first.set()) {
			err = fmt.Errorf("%w: Validators is %v, the store began with %v", ErrConfig, configured.set().Members(), first.set().Members())
		}
	case decided && last.epoch == 0: // a store from before keyGenesis
		first = tip{cluster: last.cluster, start: 1, rotation: last.set().Rotation()}
	case !decided && h.config.RequireState && h.config.VoteFrom == 0:
		err = fmt.Errorf("%w: RequireState is set and the store is empty; %s", ErrDataLost, wayOut)
	default:
		first = configured
	}
	if h.tip = first; decided {
		h.tip = last
	}
	return first, stored, err
}

// findOldest notes the oldest decision that is not pruned.
func (h *host) findOldest() error {
	h.oldest = h.tip.height + 1
	for e, err := range h.config.Store.Scan(decisionKey(0), decisionKey(math.MaxUint64)) {
		if err == nil {
			h.oldest = Height(binary.BigEndian.Uint64(e.Key[len(e.Key)-8:]))
		}
		return err
	}
	return nil
}

// restore brings the application to the tip: from the last snapshot, or else from first, through
// the decisions after it.
func (h *host) restore(ctx context.Context, first tip) error {
	at, err := h.restoreSnapshot(ctx, first)
	if err != nil {
		return err
	}
	if at.set() == nil {
		_, err := h.genesis()
		return fmt.Errorf("%w: Validators is missing and not in the store: %w", ErrConfig, err)
	}
	for at.height < h.tip.height {
		d, err := h.storedDecision(at.height + 1)
		if err != nil {
			return err
		}
		if at, err = h.apply(ctx, at, d); err != nil {
			return err
		}
	}
	if at.state != h.tip.state || at.value != h.tip.value || at.epoch != h.tip.epoch {
		return fmt.Errorf("%w: the application's state after height %d is not what it was before", ErrDiverged, h.tip.height)
	}
	return nil
}
