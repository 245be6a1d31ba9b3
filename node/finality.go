package node

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// ForcingLedger is a ledger.Staked ledger that can replace the voters of a finality gadget without
// their consent, after they have lost their quorum for good.
//
// The change and its delay must fit within Config.K blocks of the last final one, where the chain
// stops. After a longer outage, restart the nodes with a higher K. A forced change has no
// certificate, so [Join] and light clients that start before it fail: new nodes must replay the chain.
type ForcingLedger[S any] interface {
	// ForcedChange returns the newest block up to s that changes the validators by force, or 0. Once
	// delay further blocks stand on it, it and its ancestors become final without votes. Safety then
	// rests on the block producer alone, so the delay must exceed the depth of any fork. It must be
	// quick and read no disk.
	ForcedChange(s S) (at, delay chain.BlockNo)
}

func (v *chainView) Finalized(tx *stm.Tx) chain.Tip {
	if !v.cfg.rollsBack() {
		return v.Tip(tx)
	}
	return v.chain.Finalized(tx)
}

// engineTip is what the engine builds on: the head if it signs blocks, and otherwise its last decision.
func (v *chainView) engineTip(tx *stm.Tx) chain.Tip {
	if v.cfg.Engine.Forks == nil {
		return v.Finalized(tx)
	}
	return v.Tip(tx)
}

// selectedBlock returns the finalized block or a selected descendant, with its state. Without
// external finality it knows only the tip. It returns the tip in place of any other block.
func (v *chainView) selectedBlock(tx *stm.Tx, hash chain.Hash) execution.Executed {
	if v.cfg.Engine.ExternalFinality {
		sel := v.chain.Selection(tx)
		if at, ok := sel.Lookup(hash); ok && at.BlockNo >= v.Finalized(tx).BlockNo {
			state, _ := sel.StateAt(at.Point) // with external finality all states are known
			return execution.Executed{Tip: at, State: state}
		}
	}
	return v.head(tx)
}

func (v *chainView) validatorChange(ctx context.Context, h *chain.Header) (digest chain.Hash, _ error) {
	parent, err := v.find(ctx, h.Prev())
	if err != nil {
		return digest, err
	}
	child, err := v.find(ctx, h.Hash())
	if err == nil {
		copy(digest[:], v.exec.Seal(parent, child))
	}
	return digest, err
}

func (v *chainView) forcedThrough(tx *stm.Tx) chain.BlockNo {
	if v.cfg.extensions.ForcedChange == nil {
		return 0
	}
	head := v.head(tx)
	if at, delay := v.cfg.extensions.ForcedChange(head.State); at <= head.Tip.BlockNo && head.Tip.BlockNo-at >= delay {
		return at
	}
	return 0
}

// withinFinality returns the part of a candidate that chain selection would take, or false if it
// conflicts with the finalized block. Other blocks would be fetched and refused again and again.
func (v *chainView) withinFinality(tx *stm.Tx, f chain.Fragment) (chain.Fragment, bool) {
	if !v.cfg.Engine.ExternalFinality {
		return f, true
	}
	final := v.Finalized(tx)
	anchor, limit := f.Anchor().BlockNo, final.BlockNo+chain.BlockNo(v.cfg.K)
	if _, holds := f.Index(final.Point); !holds && anchor <= final.BlockNo || anchor >= limit {
		return f, false
	}
	if f.Tip().BlockNo > limit {
		return f.RollbackTo(f.At(int(limit-anchor) - 1).Point())
	}
	return f, true
}
