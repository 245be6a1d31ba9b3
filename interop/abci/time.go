package abci

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/stale"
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
func (a *adapter) checkTime(ctx context.Context, s state, b block) error {
	now, made := env.Now(ctx), timeOf(b.Time)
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
	status, err := stm.Query(ctx, a.replica.Load(ctx).Status)
	if err != nil {
		return err
	}
	age := stale.Age(status, now, now.Sub(made))
	if age <= ageMax {
		return nil
	}
	return a.holdBack(ctx, proposalID{b.Height, string(b.Signature)}, stale.Wait(age, a.config.Timeout),
		fmt.Errorf("abci: the proposal for block %d is %v old, limit is %v: the clock of %v is slow, or ours is fast",
			b.Height, now.Sub(made), ageMax, b.Proposer))
}

// earliestDate returns the least time of the next block, and whether this node insists on it.
func (n *Node) earliestDate(s state) (time.Time, bool) {
	return timeOf(s.Time).Add(n.config.Interval), n.config.EnforceInterval && s.Version >= 2
}

// nextTime returns the time of the block that this node proposes.
func (n *Node) nextTime(ctx context.Context, s state) int64 {
	least := s.Time + 1
	if earliest, paced := n.earliestDate(s); paced {
		least = earliest.UnixNano()
	}
	return max(env.Now(ctx).UnixNano(), least)
}

// checkPace holds back a block that follows its parent too soon, until a timely rival can have won.
// Any validator can begin a round, and proposers whose block is not due pass their turn to it.
func (a *adapter) checkPace(ctx context.Context, s state, b block) error {
	earliest, paced := a.earliestDate(s)
	early := earliest.Sub(timeOf(b.Time))
	if !paced || early <= 0 || s.Validators.power(a.config.Key.Public()) == 0 {
		return nil
	}
	return a.holdBack(ctx, proposalID{b.Height, "pace " + string(b.Signature)}, early+stale.Wait(0, a.config.Timeout),
		fmt.Errorf("abci: %X proposes block %d after %v, want %v: give all validators the same interval (timeout_commit)",
			addressOf(b.Proposer), b.Height, a.config.Interval-early, a.config.Interval))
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
