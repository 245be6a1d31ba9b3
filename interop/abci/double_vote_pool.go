package abci

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

// doubleVoteKeys has the evidence that waits for a block, oldest and shortest first. The host reports
// only a few pieces for each offender and epoch.
const doubleVoteKeys = "abci/double-vote/"

// keepDoubleVote is the host's Config.Evidence.
func (ev *evidence) keepDoubleVote(ctx context.Context, e host.Evidence) {
	c, err := ev.rules.chargeOf(e)
	size := len(e.First) + len(e.Second)
	if size > doubleVoteBytesMax { // it would be read for every proposal, and fit none
		err = fmt.Errorf("it has %d bytes, limit is %d", size, doubleVoteBytesMax)
	}
	if err == nil {
		key := append(keyOf(doubleVoteKeys, c.Epoch, c.Decision, uint64(size)), c.Key[:]...)
		w := ev.blocks.writer()
		w.put(ctx, key, encode(doubleVote{Charge: c, First: e.First, Second: e.Second}))
		err = w.flush(ctx, store.Queued)
	}
	if err != nil {
		ev.config.Report(fmt.Errorf("abci: dropping evidence against %v: %w", e.Offender, err))
	}
}

// sweepDoubleVotes visits the waiting evidence, and deletes that for which visit returns errStaleEvidence.
func (ev *evidence) sweepDoubleVotes(ctx context.Context, visit func(doubleVote) error) error {
	w := ev.blocks.writer()
	for e, err := range ev.blocks.Scan([]byte(doubleVoteKeys), keyOf(doubleVoteKeys, ^uint64(0))) {
		var v doubleVote
		if err == nil {
			err = chain.Unmarshal(e.Value, &v)
		}
		if err == nil {
			err = visit(v)
		}
		if errors.Is(err, errStaleEvidence) {
			w.batch.Delete(e.Key)
		} else if err != nil {
			return err
		}
	}
	if w.batch.SizeBytes() == 0 {
		return nil
	}
	return w.flush(ctx, store.Visible)
}

// dropReported deletes the waiting evidence that the chain has reported. Before version 2 the host does
// that, and names the faulty members.
func (ev *evidence) dropReported(ctx context.Context, s state, faulty []consensus.Member) error {
	if len(faulty) == 0 && len(s.Offences) == 0 {
		return nil
	}
	return ev.sweepDoubleVotes(ctx, func(v doubleVote) error {
		named := slices.ContainsFunc(faulty, func(m consensus.Member) bool { return m.ID == consensus.ID(v.Charge.Key[:]) })
		if s.convicted(v.Charge) || named && s.Version < 2 {
			return errStaleEvidence
		}
		return nil
	})
}

// chooseDoubleVotes returns the evidence for the next block.
func (ev *evidence) chooseDoubleVotes(ctx context.Context, s state) (chosen []doubleVote, err error) {
	err = ev.visitEvidence(ctx, s, func(v doubleVote) {
		if s.takesDoubleVote(chosen, v) {
			chosen = append(chosen, v)
		}
	})
	return chosen, err
}

// visitEvidence visits the waiting evidence that is valid in the next block.
func (ev *evidence) visitEvidence(ctx context.Context, s state, visit func(doubleVote)) error {
	accused := ev.accused.Load(ctx)
	for _, key := range keysInOrder(accused) {
		if v, err := ev.dateDoubleHeader(s, accused[key]); err == nil {
			visit(v)
		}
	}
	return ev.sweepDoubleVotes(ctx, func(v doubleVote) error {
		at, err := ev.blocks.dateOf(s, v.Charge)
		switch {
		case errors.Is(err, errNoDateYet), s.Version < 2:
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
