package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// lateStartKey holds the slot of the last start with a tip beyond the trust period, until a pin is met.
// A tip that is not final can be renewed by the node itself or by a former validator, so without this
// record a second start would take the node for one that was never away, and would ignore its pin.
const lateStartKey = "node/late-start"

// wasAway reports whether the tip is older than the trust period, or was so at a start that the final block
// has not passed. An old final block alone closes no gate, because it may be that old on a node that keeps
// up. A snapshot goes by expired, since the final block's validators verify it.
func (g *pinGuard) wasAway(tx *stm.Tx) bool {
	return g.tipExpired(tx) || g.expired(tx) && g.view.Finalized(tx).Point.Slot < g.lateStart.Get(tx)
}

func (g *pinGuard) tipExpired(tx *stm.Tx) bool {
	tip := g.cfg.Genesis.SlotStart(g.view.Tip(tx).Point.Slot)
	return g.cfg.hasTrustPeriod() && env.Time(tx).Sub(tip) > g.cfg.CatchUp.TrustPeriod
}

// noteLateStart records this start if it is late, and otherwise loads an earlier record.
func (g *pinGuard) noteLateStart(ctx context.Context) error {
	if !g.cfg.rollsBack() { // the tip is final
		return nil
	}
	if stm.Peek(ctx, g.tipExpired) {
		slot := g.cfg.Genesis.SlotAt(env.Now(ctx))
		g.lateStart.Store(ctx, slot)
		b := new(store.Batch)
		b.Put([]byte(lateStartKey), binary.BigEndian.AppendUint64(nil, uint64(slot)))
		return writeVisible(ctx, g.cfg.Store, b)
	}
	switch stored, err := g.cfg.Store.Get([]byte(lateStartKey)); {
	case errors.Is(err, store.ErrNotFound):
	case err != nil:
		return err
	case len(stored) != 8:
		return fmt.Errorf("node: the stored %s has %d bytes, and needs 8", lateStartKey, len(stored))
	default:
		g.lateStart.Store(ctx, chain.Slot(binary.BigEndian.Uint64(stored)))
	}
	return nil
}

// forgetLateStart is for a node whose pin has vouched for its chain.
func (g *pinGuard) forgetLateStart(ctx context.Context) error {
	if g.lateStart.Load(ctx) == 0 {
		return nil
	}
	g.lateStart.Store(ctx, 0)
	b := new(store.Batch)
	b.Delete([]byte(lateStartKey))
	return writeVisible(ctx, g.cfg.Store, b)
}
