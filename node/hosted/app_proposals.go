package hosted

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// parent returns the last of the undecided ancestors, or the tip. It executes those that the node
// has no state for.
func (a *app) parent(ctx context.Context, pending [][]byte) (chain.Tip, error) {
	last, err := stm.Query(ctx, a.tip)
	if err != nil {
		return last, err
	}
	// Find the newest ancestor with a state. Those before it need no execution.
	known := len(pending)
	for ; known > 0; known-- {
		if h, err := blockapp.HeaderOf(pending[known-1]); err == nil && a.chain.Has(ctx, h.Hash()) {
			last = h.Tip()
			break
		}
	}
	for _, payload := range pending[known:] {
		b, err := a.Decode(payload)
		if err == nil {
			err = a.Execute(ctx, last, b)
		}
		if err != nil {
			return last, err
		}
		last = b.Header.Tip()
	}
	return last, nil
}

// Prepare returns an encoded block on the tip.
func (a *app) Prepare(ctx context.Context, height uint64, _ int) ([]byte, error) {
	return a.prepare(ctx, height, nil)
}

// PrepareOn implements host.Speculator.
func (a *app) PrepareOn(ctx context.Context, pending [][]byte, _ int) ([]byte, error) {
	payload, err := a.prepare(ctx, a.heightAfter(ctx, pending), pending)
	if err != nil || payload == nil {
		return nil, err
	}
	return payload, a.raiseHead(ctx, payload)
}

// heightAfter returns the height of the child of the undecided ancestors.
func (a *app) heightAfter(ctx context.Context, pending [][]byte) uint64 {
	applied := stm.Peek(ctx, a.replica.Height)
	return max(applied, uint64(a.applied.BlockNo)) + uint64(len(pending)) + 1
}

// prepare makes a block. A crash can leave the chain ahead of the decision log: the block that is
// there was decided, and is the only one to propose or accept.
func (a *app) prepare(ctx context.Context, height uint64, pending [][]byte) ([]byte, error) {
	if decided, err := a.Payload(ctx, height); decided != nil || err != nil {
		return decided, err
	}
	parent, err := a.parent(ctx, pending)
	switch {
	case errors.Is(err, host.ErrLocal):
		return nil, err
	case errors.Is(err, ledger.ErrHalt): // a halted node keeps running, and proposes nothing
		return nil, &host.Later{Wait: a.Timeout}
	case err != nil: // the round is lost; Apply reports the divergence if the ancestor is decided
		return nil, ctx.Err()
	}
	slot, err := a.awaitSlotAfter(ctx, parent.Point.Slot)
	if err != nil {
		return nil, err
	}
	b, err := a.chain.MakeOn(ctx, parent.Point.Hash, slot)
	if errors.Is(err, ledger.ErrHalt) {
		return nil, &host.Later{Wait: a.Timeout}
	}
	if err != nil {
		return nil, err
	}
	a.made = b.Header.Tip()
	return a.Encode(b), nil
}

// awaitSlotAfter waits until the interval after a parent's slot is over, and returns the slot for its
// child. The wait has a limit, because a slow clock must not hold up the host's application task.
func (a *app) awaitSlotAfter(ctx context.Context, parent chain.Slot) (chain.Slot, error) {
	limit := env.Now(ctx).Add(min(a.Interval, a.Timeout/2))
	return stm.Query(ctx, func(tx *stm.Tx) chain.Slot {
		tx.Check(a.Reached(tx, a.Earliest(parent)) || env.Reached(tx, limit))
		return a.SlotAfter(tx, parent)
	})
}

// Validate judges a proposed child of the tip.
func (a *app) Validate(ctx context.Context, height uint64, payload []byte) error {
	return a.validate(ctx, height, nil, payload)
}

// ValidateOn implements host.Speculator.
func (a *app) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	height := a.heightAfter(ctx, pending)
	if err := a.validate(ctx, height, pending, payload); err != nil {
		return err
	}
	a.stale.Accepted(ctx, height)
	return a.raiseHead(ctx, payload)
}

// validate returns nil if this node may vote for a block after the undecided ancestors. It returns a
// *host.Later for a block from the future, and for a while also for a stale one.
func (a *app) validate(ctx context.Context, height uint64, pending [][]byte, payload []byte) error {
	// As in prepare, the chain may have this height already
	// (TestChainThatIsAheadOfConsensusAcceptsOnlyItsOwnBlock).
	switch decided, err := a.Payload(ctx, height); {
	case err != nil:
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	case decided != nil && !bytes.Equal(decided, payload):
		return fmt.Errorf("%w: height %d has another block", node.ErrNotNext, height)
	case decided != nil:
		return nil
	}
	parent, err := a.parent(ctx, pending)
	if err != nil {
		return err
	}
	b, err := a.Decode(payload)
	if err != nil {
		return err
	}
	// An own block from the future is not put off but refused, by CheckOwnTime, so that the host has
	// another one made.
	own := b.Header.Tip() == a.made
	if !own {
		if err := a.checkAhead(ctx, b.Header); err != nil {
			return err
		}
	}
	if err := a.Execute(ctx, parent, b); err != nil {
		return err
	}
	switch {
	case !own:
		return a.checkStale(ctx, b.Header.Tip(), a.Timeout+blockapp.ClockTolerance)
	case b.Header.Slot() == parent.Point.Slot+1: // no block could be earlier
		return nil
	}
	return a.CheckOwnTime(ctx, b.Header.Slot())
}

// raiseHead notes the slot of a block that the protocol may build on. It counts at most as the next
// slot, so that a block from the future does not put off work until then.
func (a *app) raiseHead(ctx context.Context, payload []byte) error {
	h, err := blockapp.HeaderOf(payload)
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		newest := max(a.head.Get(tx), h.Slot())
		nextSlot := a.Genesis.SlotAt(a.Now(tx)) + 1
		a.head.Set(tx, min(newest, nextSlot))
		return nil
	})
}
