package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/store"
)

// open reads the store and brings the application to its tip.
func (h *runner) open(ctx context.Context) error {
	// A killed process may have left records that are readable and not synced. Stored votes are about
	// to be sent, so they must survive a power loss.
	if err := writeDurably(ctx, h.config.Store, new(store.Batch)); err != nil {
		return err
	}
	first, stored, err := h.loadTips()
	if err != nil {
		return err
	}
	if err := h.loadAbstention(ctx); err != nil {
		return err
	}
	if err := h.installCheckpoint(ctx, first); err != nil {
		return err
	}
	if err := h.installFetched(ctx); err != nil {
		return err
	}
	if err := h.restore(ctx, first); err != nil {
		return err
	}
	if !stored && h.history.snapshotAt == 0 { // the replay has confirmed it; after a snapshot nobody needs it
		raw, err := first.bytes()
		if err != nil {
			return err
		}
		b := new(store.Batch)
		b.Put(h.keys.key(genesisKey), raw)
		if err := writeDurably(ctx, h.config.Store, b); err != nil {
			return err
		}
	}
	h.plantTree()
	return errors.Join(h.loadDigests(), h.recallBodies(), h.loadJournal(), h.loadHistory(ctx))
}

// loadTips sets the tip. It returns the one before the first height, which is the zero tip if
// neither the store nor the configuration has it, and whether the store has it.
func (h *runner) loadTips() (first tip, stored bool, err error) {
	if first, stored, err = h.loadTip(genesisKey); err != nil {
		return tip{}, false, err
	}
	last, decided, err := h.loadTip(tipKey)
	if err != nil {
		return tip{}, false, err
	}
	configured, _ := consensus.NewSet(h.config.Members...) // nil if there are none
	switch {
	case stored:
		if !decided && configured != nil && !configured.Equal(first.set()) {
			err = fmt.Errorf("%w: the first validators are %v, the store began with %v", ErrConfig, configured.Members(), first.set().Members())
		}
	case decided && last.epoch == 0: // a store from before genesisKey
		first = firstTip(last.cluster, last.set())
	case !decided && h.config.RequireState && h.config.VoteFrom == 0:
		err = fmt.Errorf("%w: RequireState is set and the store is empty; %s", ErrDataLost, dataLossAdvice)
	case configured != nil:
		first = firstTip(h.config.Cluster, configured)
	}
	if h.tip = first; decided {
		h.tip = last
	}
	return first, stored, err
}

// restore brings the application to the tip: from its own state, the last snapshot or first, through
// the decisions after that.
func (h *runner) restore(ctx context.Context, first tip) error {
	stored := h.tip
	at, restoreSnapshot, err := h.lastSnapshot(ctx, first)
	if err != nil {
		return err
	}
	if at.set() == nil {
		return fmt.Errorf("%w: the first validators are missing, and not in the store: %w", ErrConfig, consensus.ErrSet)
	}
	var has uint64
	if p, ok := h.config.App.(Persistent); ok {
		if has, err = p.AppliedHeight(ctx); err != nil {
			return err
		}
		h.resumed = has
	}
	switch {
	case has >= stored.height:
		at = stored
	case has > at.height: // each change of members stores a snapshot or a tip
		if at, err = h.epochTip(at, has); err != nil {
			return err
		}
		at.height = has
	case has < at.height:
		if err := restoreSnapshot(); err != nil {
			return err
		}
	}
	if has <= h.history.snapshotAt || has >= stored.height {
		h.setTip(at)
	}
	for at.height < stored.height {
		d, err := h.loadDecision(ctx, at.height+1)
		if err != nil {
			return err
		}
		if h.streams != nil && has <= h.history.snapshotAt { // otherwise at is not exact
			h.streams.before = at
		}
		if at, err = h.apply(ctx, at, d, h.faulty(at, d)); err != nil {
			return err
		}
		h.setTip(at)
	}
	if at.state != stored.state || at.value != stored.value || at.epoch != stored.epoch {
		return fmt.Errorf("%w: the application's state after height %d is not what it was before", ErrDiverged, stored.height)
	}
	h.tip = stored
	return nil
}
