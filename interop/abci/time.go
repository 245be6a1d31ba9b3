package abci

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/stale"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// clockSkewMax is how far the clocks of a proposer and a voter may differ without delaying a vote.
const clockSkewMax = 500 * time.Millisecond

// proposalID identifies a proposed block.
type proposalID struct {
	height    int64
	signature string
}

// checkTime returns a *host.Later for a block that is ahead or stale. A stale one makes a rival due,
// but does not wait for good: a quorum may be locked on it, and then its age cannot matter.
func (a *adapter) checkTime(ctx context.Context, s blocks.State, b blocks.Block) error {
	now, made := env.Now(ctx), blocks.TimeOf(b.Time)
	own := b.Proposer == a.config.Key.Public()
	if earliest, paced := a.earliestDate(s); own && paced && made.Equal(earliest) { // see keepTurn
		return nil
	}
	if early := made.Sub(now); early > clockSkewMax {
		return &host.Later{Wait: early - clockSkewMax}
	}
	ageMax := a.config.Timeout + clockSkewMax
	if now.Sub(made) <= ageMax || own {
		return nil
	}
	status := stm.Peek(ctx, a.replica.Load(ctx).Status)
	age := stale.Age(status, now, now.Sub(made))
	if age <= ageMax {
		return nil
	}
	return a.holdBack(ctx, proposalID{b.Height, string(b.Signature)}, stale.Wait(age, a.config.Timeout),
		fmt.Errorf("abci: the proposal for block %d is %v old, limit is %v: the clock of %v is slow, or ours is fast",
			b.Height, now.Sub(made), ageMax, b.Proposer))
}

// earliestDate returns the least time of the next block, and whether this node insists on it.
func (a *adapter) earliestDate(s blocks.State) (time.Time, bool) {
	return blocks.TimeOf(s.Time).Add(a.config.Interval), a.config.EnforceInterval && s.Version >= 2
}

// nextTime returns the time of the block that this node proposes.
func (a *adapter) nextTime(ctx context.Context, s blocks.State) int64 {
	least := s.Time + 1
	if earliest, paced := a.earliestDate(s); paced {
		least = earliest.UnixNano()
	}
	return max(env.Now(ctx).UnixNano(), least)
}

// earlyBlock describes the last height with a proposal that was dated before it was due.
type earlyBlock struct {
	height int64
	due    time.Time
}

// checkPace holds back the vote for a block that follows its parent too soon, until the block is due.
// Its proposer keeps its turn, as it must while the validators lower their interval one by one.
func (a *adapter) checkPace(ctx context.Context, s blocks.State, b blocks.Block) error {
	earliest, paced := a.earliestDate(s)
	self := a.config.Key.Public()
	if !paced || s.Validators.Power(self) == 0 || b.Proposer == self {
		return nil
	}
	due := a.dueDate(ctx, s)
	if !blocks.TimeOf(b.Time).Before(due) {
		return nil
	}
	if early := earliest.Sub(blocks.TimeOf(b.Time)); early > 0 && a.early.height != b.Height {
		a.config.Report(fmt.Errorf("abci: %X proposes block %d after %v, want %v: give all validators the same interval (timeout_commit)",
			blocks.AddressOf(b.Proposer), b.Height, a.config.Interval-early, a.config.Interval))
	}
	a.early = earlyBlock{b.Height, due}
	if wait := due.Sub(env.Now(ctx)); wait > 0 {
		return &host.Later{Wait: wait}
	}
	return nil
}

// dueDate returns when the pause before the next block ends. After an early block it counts from the end
// of that block's hold. A proposer with several turns in a row could otherwise make them all at once.
func (a *adapter) dueDate(ctx context.Context, s blocks.State) time.Time {
	from := s.Time
	switch a.early.height {
	case s.Height + 1:
		return a.early.due
	case s.Height:
		from = max(from, min(a.early.due.UnixNano(), a.committedAt.Load(ctx).UnixNano()))
	}
	return blocks.TimeOf(from).Add(a.config.Interval)
}

// holdBack returns a *host.Later for some time after its first call for a proposal, which reports the cause.
func (a *adapter) holdBack(ctx context.Context, id proposalID, hold time.Duration, cause error) error {
	now := env.Now(ctx)
	if _, held := a.held[id]; !held {
		maps.DeleteFunc(a.held, func(old proposalID, _ time.Time) bool { return old.height < id.height })
		a.held[id] = now.Add(hold)
		set(ctx, a.contested, id.height)
		a.config.Report(cause)
	}
	if wait := a.held[id].Sub(now); wait > 0 {
		return &host.Later{Wait: wait}
	}
	return nil
}

// nilHoldTimeouts is long enough for the next proposer to take over.
const nilHoldTimeouts = 8

// checkNilVotes holds back a block that would leave light clients without a header. All such blocks of a
// height share one wait, because no better commit may exist.
func (a *adapter) checkNilVotes(ctx context.Context, s blocks.State, b blocks.Block) error {
	if _, signatures := b.LastSignatures(s); !a.rules.WithholdsHeader(s, signatures) {
		return nil
	}
	return a.holdBack(ctx, proposalID{height: b.Height}, nilHoldTimeouts*min(a.config.Timeout, time.Hour),
		fmt.Errorf("abci: in the proposal of %v, header %d is signed by less than power %d", b.Proposer, s.Height, a.rules.Quorum(s.Last)))
}
