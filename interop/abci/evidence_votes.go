package abci

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// doubleVoteKeys has the evidence that waits for a block, oldest and shortest first. The host reports
// only a few pieces for each offender and epoch.
const doubleVoteKeys = "abci/double-vote/"

// keepDoubleVote is the host's Config.Evidence.
func (ev *evidence) keepDoubleVote(ctx context.Context, e host.Evidence) {
	c, err := ev.rules.ChargeOf(e)
	size := len(e.First) + len(e.Second)
	if size > blocks.DoubleVoteBytesMax { // it would be read for every proposal, and fit none
		err = fmt.Errorf("it has %d bytes, limit is %d", size, blocks.DoubleVoteBytesMax)
	}
	if err == nil {
		key := append(blockstore.KeyOf(doubleVoteKeys, c.Epoch, c.Decision, uint64(size)), c.Key[:]...)
		w := ev.blocks.Writer()
		w.Put(ctx, key, blocks.Encode(blocks.DoubleVote{Charge: c, First: e.First, Second: e.Second}))
		err = w.Flush(ctx, store.Queued)
	}
	if err != nil {
		ev.config.Report(fmt.Errorf("abci: dropping evidence against %v: %w", e.Offender, err))
	}
}

// sweepDoubleVotes visits the waiting evidence, and deletes that for which visit returns ErrStaleEvidence.
func (ev *evidence) sweepDoubleVotes(ctx context.Context, visit func(blocks.DoubleVote) error) error {
	w := ev.blocks.Writer()
	for e, err := range ev.blocks.Scan([]byte(doubleVoteKeys), blockstore.KeyOf(doubleVoteKeys, ^uint64(0))) {
		var v blocks.DoubleVote
		if err == nil {
			err = chain.Unmarshal(e.Value, &v)
		}
		if err == nil {
			err = visit(v)
		}
		if errors.Is(err, blocks.ErrStaleEvidence) {
			w.Batch.Delete(e.Key)
		} else if err != nil {
			return err
		}
	}
	if w.Batch.SizeBytes() == 0 {
		return nil
	}
	return w.Flush(ctx, store.Visible)
}

// dropReported deletes the waiting evidence that the chain has reported. Before version 2 the host does
// that, and names the faulty members.
func (ev *evidence) dropReported(ctx context.Context, s blocks.State, faulty []consensus.Member) error {
	if len(faulty) == 0 && len(s.Offences) == 0 {
		return nil
	}
	return ev.sweepDoubleVotes(ctx, func(v blocks.DoubleVote) error {
		named := slices.ContainsFunc(faulty, func(m consensus.Member) bool { return m.ID == consensus.ID(v.Charge.Key[:]) })
		if s.Convicted(v.Charge) || named && s.Version < 2 {
			return blocks.ErrStaleEvidence
		}
		return nil
	})
}

// chooseDoubleVotes returns the evidence for the next block.
func (ev *evidence) chooseDoubleVotes(ctx context.Context, s blocks.State) (chosen []blocks.DoubleVote, err error) {
	err = ev.visitEvidence(ctx, s, func(v blocks.DoubleVote) {
		if s.TakesDoubleVote(chosen, v) {
			chosen = append(chosen, v)
		}
	})
	return chosen, err
}

// visitEvidence visits the waiting evidence that is valid in the next block.
func (ev *evidence) visitEvidence(ctx context.Context, s blocks.State, visit func(blocks.DoubleVote)) error {
	accused := ev.accused.Load(ctx)
	for _, key := range keysInOrder(accused) {
		if v, err := ev.dateDoubleHeader(s, accused[key]); err == nil {
			visit(v)
		}
	}
	return ev.sweepDoubleVotes(ctx, func(v blocks.DoubleVote) error {
		at, err := ev.blocks.DateOf(s, v.Charge)
		switch {
		case errors.Is(err, blockstore.ErrNoDateYet), s.Version < 2:
			return nil
		case err != nil:
			return err
		}
		if v.Offence, err = ev.offenceOf(s, v.Charge, at); err != nil {
			return err
		}
		visit(v)
		return nil
	})
}
