package chainsel

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/stm"
)

// ErrRejected reports that the ledger does not accept a stored block or snapshot. That points to a
// change of the ledger's rules, and not to damage.
var ErrRejected = errors.New("chainsel: the ledger rejects stored data")

// StateAt returns the selected block with a number, and the state after it. It may replay the blocks
// after the nearest snapshot. The error is ErrNotFound above the tip and below the oldest snapshot:
// see Config.RetainStates.
func (c *Chain[S]) StateAt(ctx context.Context, n chain.BlockNo) (chain.Tip, S, error) {
	at, state, err := c.db.stateAt(ctx, n)
	return at, erase.To[S](state), err
}

// StoredState is like [Chain.StateAt] for a chain that is not open. It also replays from the genesis,
// unless blocks were pruned. It writes nothing.
func StoredState[S any](ctx context.Context, cfg Config[S], n chain.BlockNo) (chain.Tip, S, error) {
	at, state, err := storedState(ctx, eraseConfig(cfg), n)
	return at, erase.To[S](state), err
}

//go:noinline
func storedState(ctx context.Context, cfg Config[any], n chain.BlockNo) (chain.Tip, any, error) {
	h, ends, err := openHistory(&cfg)
	if err != nil {
		return chain.Tip{}, nil, err
	}
	if n > ends.Tip.BlockNo {
		return chain.Tip{}, nil, beyondTip(n, ends.Tip)
	}
	return h.replay(ctx, n, n)
}

func (c *database[S]) stateAt(ctx context.Context, n chain.BlockNo) (chain.Tip, any, error) {
	sel := c.sel.Load(ctx)
	if n > sel.Tip().BlockNo {
		return chain.Tip{}, nil, beyondTip(n, sel.Tip())
	}
	if anchor := sel.Fragment.Anchor().BlockNo; n >= anchor && int(n-anchor) >= sel.unknown {
		return sel.tipAt(int(n-anchor) - 1), sel.states[n-anchor], nil
	}
	// A client must not be able to make the node replay a long chain.
	young := max(n, c.keeper.floor.Load(ctx)) < snapshotsKept*c.keeper.every
	return history[S]{&c.cfg, c.stored(c.base.Load(ctx)), young}.replay(ctx, n, n)
}

func beyondTip(n chain.BlockNo, tip chain.Tip) error {
	return fmt.Errorf("%w: height %d is above the tip, %d", ErrNotFound, n, tip.BlockNo)
}

// history computes past states from a store.
type history[S any] struct {
	cfg         *Config[S]
	disk        disk.Chain
	fromGenesis bool // may replace a snapshot
}

func openHistory(cfg *Config[any]) (h history[any], ends disk.Ends, err error) {
	if err := cfg.complete(); err != nil {
		return h, ends, err
	}
	h = history[any]{cfg, cfg.disk(), true}
	ends, found, err := h.disk.Ends()
	h.disk.Base = ends.Base
	if err == nil && !found {
		err = fmt.Errorf("%w: the store holds no chain", ErrNotFound)
	}
	return h, ends, err
}

// replay returns the state after block last. It uses no snapshot above block trusted.
func (h history[S]) replay(ctx context.Context, trusted, last chain.BlockNo) (chain.Tip, S, error) {
	at, state, unread, err := h.nearest(ctx, trusted)
	for err == nil && at.BlockNo < last {
		var header *chain.Header
		if header, err = h.disk.Header(at.BlockNo + 1); err != nil {
			break
		}
		if err = cmp.Or(context.Cause(ctx), follows(at, header)); err == nil {
			at = header.Tip()
			state, err = reapplied(h.cfg, h.disk, state, header)
		}
	}
	if unread != nil && (errors.Is(err, ErrRejected) || errors.Is(err, ledger.ErrHalt)) {
		err = unread // a ledger need not know the rules of the blocks before that snapshot
	}
	return at, state, err
}

// nearest returns the newest state at or below a height that needs no replay. unread is the store's
// failure, if one has made it pass over a snapshot.
func (h history[S]) nearest(ctx context.Context, n chain.BlockNo) (at chain.Tip, state S, unread, _ error) {
	all, err := h.disk.Snapshots()
	if err != nil {
		return at, state, nil, err
	}
	cause := errors.New("no state is saved")
	for _, s := range all {
		switch {
		case s.At.BlockNo > n:
			cause = fmt.Errorf("the oldest saved state is that of height %d", s.At.BlockNo)
		case h.cfg.States == nil || h.cfg.saved(s): // with States, Decode would replace them
			if state, cause = restored(ctx, h.cfg, h.disk, s); cause == nil || errors.Is(cause, ledger.ErrLocal) {
				return s.At, state, unread, cause
			}
			if isReadFailure(cause) {
				unread = fmt.Errorf("chainsel: reading a snapshot for height %d: %w", n, cause)
			}
		}
	}
	if h.fromGenesis && h.disk.Base == 0 {
		return h.cfg.Genesis, h.cfg.Initial, unread, nil
	}
	if unread != nil { // the state may be intact, so the caller must not take it for pruned
		return at, state, nil, unread
	}
	return at, state, nil, fmt.Errorf("%w: the state at height %d is not retained: %w", ErrNotFound, n, cause)
}

func (c *Config[S]) keepsTipOnly() bool { return c.SaveTip && c.States != nil && c.RetainStates > 0 }

// savingLagMax is how many blocks may follow a snapshot that is still being written.
const savingLagMax = 2

// savingLags reports whether new blocks must wait for a snapshot. That bounds the
// unsaved changes, and the blocks that StateAt replays.
func (c *database[S]) savingLags(tx *stm.Tx, tip chain.Tip) bool {
	return c.cfg.keepsTipOnly() && tip.BlockNo >= c.keeper.kept.Get(tx).BlockNo+c.keeper.every+savingLagMax
}

// forgetOldStates leaves a new selection only the state at its tip, if the others are needed only by
// StateAt, which can compute them. A state that was never saved holds its changes in memory.
func (c *Config[S]) forgetOldStates(sel *selection[S]) {
	if c.keepsTipOnly() {
		sel.unknown, sel.states = len(sel.states)-1, make([]S, len(sel.states))
		sel.states[sel.unknown] = sel.State
	}
}
