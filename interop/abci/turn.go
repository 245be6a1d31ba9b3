package abci

import (
	"context"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// lostTurnsMax is how many blocks in a row a proposer leaves to others because a signature is late.
const lostTurnsMax = 8

// lostTurns counts the blocks that a proposer has left to others since its last proposal.
type lostTurns struct {
	count  int
	height int64 // of the last such block
}

// keepTurn handles a round that has begun before this proposer's block is due. It returns a *host.Later
// while the proposer can wait without losing the round, and then reports whether to propose all the same.
// If proposers passed, a validator that begins rounds early could propose every block.
func (a *adapter) keepTurn(ctx context.Context, s blocks.State) (proposes bool, _ error) {
	_, traits := a.config.Protocol.Describe()
	earliest, paced := a.earliestDate(s)
	if s.Version < 2 || !paced && !traits.Rotates {
		return false, nil
	}
	status, err := stm.Query(ctx, a.replica.Load(ctx).Status)
	if err != nil {
		return false, err
	}
	if agreed := a.voting.agreedPower(ctx, s); traits.Speculates && (status.Leader < 0 || agreed < a.rules.Quorum(s.Last)) {
		return false, nil // the others may need a filler to learn of the last decision
	}
	wait := a.config.Timeout / 2
	var ahead time.Duration
	if status.Leader < 0 { // proposers compete for a quarter of a timeout, and voters then wait for the winner's date
		wait = a.config.Timeout / 8
		ahead = a.config.Timeout / 2
	}
	now := env.Now(ctx)
	if a.turnEnds.IsZero() {
		a.turnEnds = now.Add(wait)
	}
	if now.Before(a.turnEnds) {
		return false, &host.Later{Wait: parentWait}
	}
	// A pipeline begins rounds by itself after each block, so proposing in those would end all pauses.
	return !traits.Speculates && (!paced || earliest.Sub(now) <= ahead), nil
}

// passesForSignature reports whether a proposer gives up its turn to wait for a missing signature, and
// counts the loss if it has waited for a timeout. A distant validator looks like one that withholds its
// signature to make every block itself. The proposer therefore honours CommitWait for lostTurnsMax such
// blocks, and then takes a quorum once.
func (a *adapter) passesForSignature(ctx context.Context, s blocks.State, votes []blocks.Vote) bool {
	waited := env.Now(ctx).Sub(a.committedAt.Load(ctx))
	if waited < a.config.Timeout || s.Last.PowerOf(blocks.SignaturesOf(votes)) < a.rules.Quorum(s.Last) {
		return true
	}
	if next := s.Height + 1; a.lost.height != next {
		a.lost = lostTurns{count: a.lost.count + 1, height: next}
	}
	return a.lost.count <= lostTurnsMax
}
