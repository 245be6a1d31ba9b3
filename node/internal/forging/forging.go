package forging

import (
	"context"
	"fmt"
	"math"
	"sort"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// Signer plays a lottery. The block's Header is nil if it loses.
type Signer interface {
	Forge(ctx context.Context, parent *chain.Header, slot chain.Slot, stake ledger.Epoch, body func() []byte) (chain.Block, error)
}

// Turn is the node's state at the start of a slot. One that has only a Slot makes no block.
type Turn struct {
	Slot   chain.Slot
	parent *chain.Header
	stake  ledger.Epoch
	body   func() []byte
}

// Next waits for another slot than last. That may be an earlier one, after the clock was set back.
// It also waits while the clock is in doubt: neither a signature nor the evolution of a key can be undone.
func Next(tx *stm.Tx, t *node.Tree, g chain.Genesis, last chain.Slot) Turn {
	tx.Check(g.SlotAt(env.Time(tx)) != last || env.Reached(tx, g.SlotStart(last+1)))
	tx.Check(t.TimeTrusted(tx, 0))
	now, headers := Turn{Slot: g.SlotAt(env.Time(tx))}, t.Headers(tx)
	if n := headers.Len(); n > 0 {
		now.parent = headers.At(n - 1)
	} else if headers.Tip().BlockNo > 0 { // directly after state sync, with K blocks still to fetch
		return now
	}
	if headers.Tip().Point.Slot < now.Slot {
		now.stake, now.body = t.EpochAt(tx, now.Slot), t.Body(tx, now.Slot)
	}
	return now
}

// Play submits the signer's block for the turn, if it has one.
func (now Turn) Play(ctx context.Context, t *node.Tree, s Signer) error {
	if now.body == nil {
		return ctx.Err()
	}
	block, err := s.Forge(ctx, now.parent, now.Slot, now.stake, now.body)
	if err == nil && block.Header != nil {
		refusal := t.Submit(ctx, block) // a local failure stops the node itself
		t.ForgerEvents().Emit(ctx, leaderschedule.Event{Slot: now.Slot, Block: block.Header.Tip(), Err: refusal})
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

// EpochSlots returns the length of the ledger's first epoch, which a configured length must equal. If
// that epoch does not end, it returns the configured length, which may be 0.
func EpochSlots(s node.ChainSettings, configured chain.Slot) (chain.Slot, error) {
	const never = math.MaxInt32
	first := s.EpochAt(0).Number
	switch n := chain.Slot(sort.Search(never, func(slot int) bool { return s.EpochAt(chain.Slot(slot)).Number != first })); {
	case n == never:
		return configured, nil
	case configured != 0 && configured != n:
		return configured, fmt.Errorf("Params.EpochSlots is %d, but the ledger's epochs have %d slots", configured, n)
	default:
		return n, nil
	}
}
