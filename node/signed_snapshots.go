package node

import (
	"context"
	"errors"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// errSignedSnapshots refuses state sync. Without roots it would take a peer's word for the state.
var errSignedSnapshots = errors.New("the engine takes only snapshots that the validators have signed, which it fetches after Start")

// checkSignedSnapshots returns an error if the configuration does not suit Engine.SignedSnapshots.
func (c *settings) checkSignedSnapshots() error {
	const subject = "node: signed snapshots (hosted.Config.SnapshotEvery) "
	switch {
	case !c.Engine.SignedSnapshots:
		return nil
	case c.Engine.Stake && c.extensions.Staked != nil && !c.extensions.FixedStake:
		// A snapshot skips the changes of validators, so only those of the genesis could vouch for it.
		return errors.New(subject + "need fixed validators, but the ledger is ledger.Staked; give it state roots and use state sync instead")
	case c.States != nil:
		// A state is encoded in the background, and the ledger may release it meanwhile.
		return errors.New(subject + "need a state in memory, but Config.States is set; give the ledger state roots and use state sync instead")
	case c.Encode == nil || c.Decode == nil:
		return errors.New(subject + "need Config.Encode and Config.Decode")
	case c.pin() != chain.Hash{} || c.CatchUp.Manual:
		return errors.New(subject + "are checked against no pin, so leave Config.JoinBlock, JoinBlockFrom, JoinValidators and CatchUp.Manual unset")
	}
	return nil
}

// State returns the finalized block, and a function that encodes the state after it. The function may
// be called later, and more than once. It needs Engine.SignedSnapshots.
func (t *Tree) State(tx *stm.Tx) (chain.Tip, func() iter.Seq[[]byte]) {
	view := partsOf(t).view
	final := view.selectedBlock(tx, view.Finalized(tx).Point.Hash)
	return final.Tip, func() iter.Seq[[]byte] { return view.cfg.Encode(final.State) }
}

// MayJump returns an error if the node keeps all blocks, and has some that a snapshot would delete.
func (t *Tree) MayJump(tx *stm.Tx) error {
	if partsOf(t).view.isArchive(tx) {
		return errArchive
	}
	return nil
}

// Jump replaces the chain by a snapshot that the engine has verified, as chainsel.Chain.Jump does. The
// engine must neither build nor append blocks meanwhile. It needs Engine.SignedSnapshots.
func (t *Tree) Jump(ctx context.Context, s chain.Snapshot) error {
	view := partsOf(t).view
	if !view.cfg.Engine.SignedSnapshots {
		return errors.New("node: Tree.Jump needs Engine.SignedSnapshots")
	}
	if err := view.chain.Jump(ctx, s); err != nil {
		return err
	}
	view.exec.Pending.Decided(s.After.Header.Tip())
	return nil
}

// isArchive reports whether the node keeps all blocks, and has final ones beyond its genesis or snapshot.
func (v *chainView) isArchive(tx *stm.Tx) bool {
	return v.cfg.Retain == 0 && v.Finalized(tx) != v.chain.Base(tx)
}
