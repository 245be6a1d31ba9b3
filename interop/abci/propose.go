package abci

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	parentWait    = 10 * time.Millisecond
	fillerWaitMax = 100 * time.Millisecond // it adds to the time between blocks
)

// blockDue reports whether it is time for the next block.
func (a *adapter) blockDue(tx *stm.Tx) bool {
	s := a.view.State(tx)
	pause := a.config.EmptyInterval
	if len(a.pool.Entries(tx)) > 0 || a.contested.Get(tx) > s.Height || a.awaitsProof(tx, s) {
		pause = a.config.Interval
	}
	if !env.Reached(tx, a.genesis.request.Time) || !env.Reached(tx, a.committedAt.Get(tx).Add(pause)) {
		return false
	}
	if earliest, paced := a.earliestDate(s); paced && !env.Reached(tx, earliest) {
		return false
	}
	if a.awaitsRules(tx, s) && a.contested.Get(tx) <= s.Height {
		return false
	}
	_, suffice := a.lastVotes(tx, s)
	return suffice || a.blockVersion(tx, s) == 0
}

// lastVotes returns the votes for the commit of the next block, and whether they suffice to propose it.
func (a *adapter) lastVotes(tx *stm.Tx, s state) (_ []vote, suffice bool) {
	return a.voting.commitVotes(tx, s, a.committedAt.Get(tx).Add(a.config.CommitWait))
}

// awaitsProof reports whether the last block had clients' transactions. Light clients and relayers learn what
// those have done only from the next header. The app hash is no guide: the Cosmos SDK's changes with every block.
// Neither are transactions that the application adds, as an oracle does to every block.
func (a *adapter) awaitsProof(tx *stm.Tx, s state) bool {
	return s.Version >= 2 && !a.pool.Bypassed(tx) && !bytes.Equal(s.Results, types.NewResults(nil).Hash())
}

// work gives a proposed block a moment to be decided, before fillers push it through a pipeline.
func (a *adapter) work(tx *stm.Tx) bool {
	return a.blockDue(tx) && env.Reached(tx, a.proposedAt.Get(tx).Add(min(a.config.Interval, fillerWaitMax)))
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
		due     bool
		version uint8
		votes   []vote
		suffice bool
	}
	s := a.view.Load(ctx)
	p, err := stm.Query(ctx, func(tx *stm.Tx) plan {
		p := plan{due: a.blockDue(tx), version: a.blockVersion(tx, s)}
		if p.version > 0 {
			p.votes, p.suffice = a.lastVotes(tx, s)
		}
		return p
	})
	if err != nil {
		return nil, err
	}
	if !p.due {
		if proposes, err := a.keepTurn(ctx, s); !proposes {
			return nil, err
		}
		if !p.suffice && a.passesForSignature(ctx, s, p.votes) {
			return nil, nil
		}
	}
	a.lost = lostTurns{}
	b := block{
		Height: s.Height + 1, Time: a.nextTime(ctx, s), Previous: s.Hash,
		Proposer: a.config.Key.Public(), Txs: a.pool.reap(ctx, s),
	}
	if p.version >= 2 {
		if b.Extra, err = a.newExtra(ctx, s); err != nil {
			return nil, err
		}
	}
	prepare := func(votes []vote) (*pb.PrepareProposalResponse, error) {
		if p.version > 0 {
			b.Commit = s.newCommit(votes)
		}
		request := a.rules.reportable(s).prepareRequest(b, votes)
		request.Txs = slices.Clone(request.Txs) // an application in this process may edit them
		return a.app.PrepareProposal(request)
	}
	room := s.txRoom(p.version)
	r, err := prepare(p.votes)
	if err == nil && checkSize(r.Txs, room) != nil && s.extendsVotes(s.Height) { // it may have copied a faulty validator's extension
		r, err = prepare(withoutLongest(p.votes, s.Last, a.rules.quorum(s.Last)))
	}
	if err != nil {
		return nil, err
	}
	if err := checkSize(r.Txs, room); err != nil {
		err = fmt.Errorf("%w: PrepareProposal returned %w", ErrApplication, err)
		switch {
		case bytesOf(r.Txs) <= s.allowedBytes(): // CometBFT would take them
			a.config.Report(fmt.Errorf("abci: proposing only the first transactions for block %d: %w", b.Height, err))
		case s.extendsVotes(s.Height):
			a.withdraw(ctx, b, err) // a later attempt may have more votes to choose from
			return nil, nil
		default:
			return nil, err
		}
	}
	b.Txs = firstFitting(r.Txs, room)
	return a.signProposal(ctx, b)
}

// signProposal returns the payload of a block, or a filler if this node would not vote for it.
func (a *adapter) signProposal(ctx context.Context, b block) ([]byte, error) {
	b.Signature = a.rules.domain("block").Sign(a.config.Key, b.signedContent())
	payload := encode(b)
	// The host would validate it next. Doing so here lets a filler take the place of a rejected block.
	if err := a.Validate(ctx, 0, payload); errors.Is(err, host.ErrLocal) {
		return nil, err
	} else if err != nil {
		a.withdraw(ctx, b, err)
		return nil, nil
	}
	a.processed = payload
	return payload, nil
}

func (a *adapter) newExtra(ctx context.Context, s state) (*blockExtra, error) {
	era, err1 := host.StoredEra(a.config.Store)
	evidence, err2 := a.evidence.chooseDoubleVotes(ctx, s)
	return &blockExtra{DoubleVotes: evidence, AppVersion: a.executor.nextAppVersion(s), Era: era}, cmp.Or(err1, err2)
}

// withdraw reports why a filler takes the place of this node's block, and pauses before the next attempt.
func (a *adapter) withdraw(ctx context.Context, b block, cause error) {
	a.config.Report(fmt.Errorf("abci: withdrawing the proposal for block %d: %w", b.Height, cause))
	set(ctx, a.committedAt, env.Now(ctx))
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
	s := a.view.Load(ctx)
	b, err := a.rules.nextBlock(s, payload)
	if errors.Is(err, errOtherResults) {
		a.config.Report(fmt.Errorf("abci: refusing the proposal of %X: %w", addressOf(b.Proposer), err))
	}
	if err == nil && b.Commit != nil {
		err = a.verifyCommit(ctx, s, b)
	}
	if err != nil {
		return err
	}
	if err := cmp.Or(a.checkAppVersion(s, b), a.checkEra(s, b), a.evidence.checkDoubleVotes(s, b), a.checkNilVotes(ctx, s, b)); err != nil {
		return err
	}
	if err := a.checkPace(ctx, s, b); err != nil {
		return err
	}
	if err := a.checkTime(ctx, s, b); err != nil {
		return err
	}
	switch r, err := a.app.ProcessProposal(a.rules.reportable(s).processRequest(b)); {
	case err != nil:
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	case r.IsStatusUnknown():
		return fmt.Errorf("%w: %w: ProcessProposal returned status UNKNOWN", host.ErrLocal, ErrApplication)
	case !r.IsAccepted():
		return errors.New("ProcessProposal has rejected the block")
	}
	return nil
}

func (a *adapter) verifyCommit(ctx context.Context, s state, b block) error {
	if known, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return b.version() <= a.blockVersion(tx, s) }); !known {
		return &host.Later{Wait: retryPause} // its proposer may have switched first
	}
	return a.rules.verifySignatures(s.lastID(), s.Last, b.Commit.Signatures, s.Last, a.rules.quorum(s.Last))
}
