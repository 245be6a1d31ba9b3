package intake

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/stm"
)

// Chain is a *chainsel.Chain with any type of state.
type Chain interface {
	AddBlock(context.Context, chain.Block) (*chainsel.Added, error)
	QueueLimits() (blocks, bytes int)
	Has(*stm.Tx, chain.Hash) bool
	BetterChain(a, b chain.Fragment) bool
}

// Intake serves all fetching sessions of one chain.
type Intake struct {
	chain  Chain
	noRoom func(chain.Tip) error
	newest *stm.Var[*chainsel.Added] // the block that was queued last, or nil
}

// New returns the intake of a chain. It calls noRoom for each block with the verdict chainsel.Full,
// within a transaction. An error of noRoom ends the session that has brought the block.
func New(c Chain, noRoom func(chain.Tip) error) *Intake {
	return &Intake{chain: c, noRoom: noRoom, newest: stm.NewVar[*chainsel.Added](nil).Label("intake.newest")}
}

func (in *Intake) add(ctx context.Context, b chain.Block) (*chainsel.Added, error) {
	added, err := in.chain.AddBlock(ctx, b)
	if err != nil {
		return nil, err
	}
	stm.Commit(ctx, func(tx *stm.Tx) {
		if isUndecided(tx, added) { // a block that the chain knows is decided at once, before older ones
			in.newest.Set(tx, added)
		}
	})
	return added, nil
}

func isUndecided(tx *stm.Tx, added *chainsel.Added) bool {
	_, decided := added.Result(tx)
	return !decided
}

// IsExecuting reports whether enough of a peer's chain has arrived to beat our selection, and the chain
// is still at work. A slow ledger can take minutes for one queue, and no peer is to blame for that time.
func (in *Intake) IsExecuting(tx *stm.Tx, ours, theirs chain.Fragment) bool {
	// A ledger that halts leaves a better chain unselected for good.
	if newest := in.newest.Get(tx); newest == nil || !isUndecided(tx, newest) {
		return false
	}
	last, reachable := theirs.Intersect(ours)
	if !reachable {
		return false
	}
	for h := range theirs.From(last) {
		if !in.chain.Has(tx, h.Hash()) {
			break
		}
		last = h.Point()
	}
	arrived, _ := theirs.RollbackTo(last)
	return in.chain.BetterChain(arrived, ours)
}
