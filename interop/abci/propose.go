package abci

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const parentWait = 10 * time.Millisecond

// blockDue reports whether it is time for the next block.
func (a *adapter) blockDue(tx *stm.Tx) bool {
	pause := a.config.EmptyInterval
	if len(a.pool.entries.Get(tx)) > 0 {
		pause = a.config.Interval
	}
	if !env.Reached(tx, a.genesis.request.Time) || !env.Reached(tx, a.committedAt.Get(tx).Add(pause)) {
		return false
	}
	s := a.state.Get(tx)
	_, suffice := a.lastVotes(tx, s)
	return suffice || !a.usesCommit(tx, s)
}

// work gives a proposed block an interval to be decided, before fillers push it through a pipeline.
func (a *adapter) work(tx *stm.Tx) bool {
	return a.blockDue(tx) && env.Reached(tx, a.proposedAt.Get(tx).Add(a.config.Interval))
}

func (a *adapter) noteProposal(ctx context.Context, payload []byte) {
	if len(payload) > 0 && !a.proposedAt.Load(ctx).After(a.committedAt.Load(ctx)) {
		set(ctx, a.proposedAt, env.Now(ctx))
	}
}

func hasBlock(payloads [][]byte) bool {
	return slices.ContainsFunc(payloads, func(p []byte) bool { return len(p) > 0 })
}

func (a *adapter) PrepareOn(ctx context.Context, pending [][]byte, room int) ([]byte, error) {
	if hasBlock(pending) {
		return nil, nil
	}
	payload, err := a.Prepare(ctx, 0, room)
	a.noteProposal(ctx, payload)
	return payload, err
}

func (a *adapter) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	type plan struct {
		due, commits bool
		votes        []vote
	}
	s := a.state.Load(ctx)
	p, err := stm.Query(ctx, func(tx *stm.Tx) plan {
		p := plan{due: a.blockDue(tx), commits: a.usesCommit(tx, s)}
		if p.commits {
			p.votes, _ = a.lastVotes(tx, s)
		}
		return p
	})
	if !p.due {
		return nil, err
	}
	b := block{
		Height: s.Height + 1, Time: max(env.Now(ctx).UnixNano(), s.Time+1), Previous: s.Hash,
		Proposer: a.config.Key.Public(), Txs: a.pool.reap(ctx, s),
	}
	if p.commits {
		b.Commit = s.newCommit(p.votes)
	}
	r, err := a.app.PrepareProposal(a.reportable(s).prepareRequest(b, p.votes))
	if err != nil {
		return nil, err
	}
	if err := s.checkSize(r.Txs); err != nil {
		return nil, fmt.Errorf("%w: PrepareProposal returned %w", ErrApplication, err)
	}
	b.Txs = r.Txs
	b.Signature = a.domain("block").Sign(a.config.Key, b.signedContent())
	payload := encode(b)
	// The host would validate it next. Doing so here lets a filler take the place of a rejected block.
	if err := a.Validate(ctx, 0, payload); errors.Is(err, host.ErrLocal) {
		return nil, err
	} else if err != nil {
		a.config.Report(fmt.Errorf("abci: withdrawing the proposal for block %d: %w", b.Height, err))
		set(ctx, a.committedAt, env.Now(ctx)) // pause before the next attempt
		return nil, nil
	}
	a.processed = payload
	return payload, nil
}

func (a *adapter) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	if len(payload) > 0 && hasBlock(pending) { // its proposer has applied more than this node
		return &host.Later{Wait: parentWait}
	}
	a.noteProposal(ctx, payload)
	return a.Validate(ctx, 0, payload)
}

func (a *adapter) Validate(ctx context.Context, _ uint64, payload []byte) error {
	processed := a.processed
	if a.processed = nil; len(payload) == 0 || bytes.Equal(payload, processed) {
		return nil
	}
	s := a.state.Load(ctx)
	b, err := s.nextBlock(payload, a.domain("block"))
	if errors.Is(err, errOtherResults) {
		a.config.Report(fmt.Errorf("abci: refusing the proposal of %X: %w", addressOf(b.Proposer), err))
	}
	if err == nil && b.Commit != nil {
		err = a.verifyCommit(ctx, s, b.Commit)
	}
	if err != nil {
		return err
	}
	if err := a.checkTime(ctx, b); err != nil {
		return err
	}
	switch r, err := a.app.ProcessProposal(a.reportable(s).processRequest(b)); {
	case err != nil:
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	case r.IsStatusUnknown():
		return fmt.Errorf("%w: %w: ProcessProposal returned status UNKNOWN", host.ErrLocal, ErrApplication)
	case !r.IsAccepted():
		return errors.New("ProcessProposal has rejected the block")
	}
	return nil
}

func (a *adapter) verifyCommit(ctx context.Context, s state, c *lastCommit) error {
	if uses, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return a.usesCommit(tx, s) }); !uses {
		return &host.Later{Wait: retryPause} // its proposer may have switched first
	}
	return a.verifySignatures(s.lastID(), s.Last, c.Signatures, s.Last, a.quorum(s.Last))
}
