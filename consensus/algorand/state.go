package algorand

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/pacing"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch (abft-player-state). It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	*protocol
	epoch   host.Epoch
	sampled bool // see Params.samples
	drawn   bool // see Params.drawsVoters

	// Durable, as are the replica's own messages in the pools.
	round, period *rule.Var[uint64]
	step          *rule.Var[step]
	pinned        *rule.Var[value] // what the period is bound to, or bottom
	committable   *rule.Var[value] // the staged value, once its block is valid and stored

	seeds     *rule.Var[seeds]   // of the first undecided round; the host restores them
	lottery   *rule.Var[lottery] // the same
	certified *rule.Var[bool]    // the replica has drawn for this period's cert step
	frozen    *rule.Var[value]   // the last frozen value whose block was asked for
	staged    *rule.Var[value]   // the same for the staged value
	prolonged *rule.Var[bool]    // this period's filter timeout has been extended
	timer     *rule.Timer        // ends the step; unarmed while the replica is idle
	fastTimer *rule.Timer

	proposals *rule.Pool[slot, proposal]
	votes     *rule.Pool[slot, vote]
}

func newState(space *rule.Space, p *protocol, e host.Epoch) *state {
	return &state{
		protocol: p, epoch: e, sampled: p.params.samples(e.Members.Total()), drawn: p.params.drawsVoters(e.Members, e.Version),

		round:       rule.Durable(space, "round", e.First),
		period:      rule.Durable(space, "period", uint64(0)),
		step:        rule.Durable(space, "step", propose),
		pinned:      rule.Durable(space, "pinned", value{}),
		committable: rule.Durable(space, "committable", value{}),

		seeds:     rule.Volatile(space, "seeds", firstSeeds(e)),
		lottery:   rule.Volatile(space, "lottery", p.currentLottery(e)),
		certified: rule.Volatile(space, "certified", false),
		frozen:    rule.Volatile(space, "frozen", value{}),
		staged:    rule.Volatile(space, "staged", value{}),
		prolonged: rule.Volatile(space, "prolonged", false),
		timer:     space.Timer("step timer"),
		fastTimer: space.Timer("fast recovery timer"),

		proposals: p.proposal.Pool(space, e),
		votes:     p.vote.Pool(space, e),
	}
}

// at returns the slot of a step in the current period.
func (s *state) at(tx *rule.Tx, one step) slot { return slot{s.round.Get(tx), s.period.Get(tx), one} }

// undecided is false from a round's decision until the host has applied it.
func (s *state) undecided(tx *rule.Tx) bool { return s.seeds.Get(tx).Round == s.round.Get(tx) }

// best returns the frozen value: that of the period's proposal with the lowest priority, or bottom.
// Version 1 ignores the proposals of version 0, whose priorities can be chosen.
func (s *state) best(tx *rule.Tx) value {
	at, best := s.at(tx, propose), proposal{}
	old := s.seeds.Get(tx).id()
	for member := range rule.Peer(s.epoch.Members.Len()) {
		own := s.proposals.By(tx, member, at)
		if len(own) != 1 || (own[0].Value.Basis == old) != (s.epoch.Version == 0) {
			continue
		}
		if best.Value.isBottom() || bytes.Compare(own[0].Priority[:], best.Priority[:]) < 0 {
			best = own[0]
		}
	}
	return best.Value
}

// carriedOver reports whether the period before has a recovery bundle for v.
func (s *state) carriedOver(tx *rule.Tx, v value) bool {
	period := s.period.Get(tx)
	return period > 0 && slices.ContainsFunc(s.bundles(tx, period-1, s.recoverySteps...), func(b bundle) bool { return b.Value == v })
}

// broadcast votes in a step of this period, if the replica has a seat there (abft-broadcast-rules).
func (s *state) broadcast(tx *rule.Tx, one step, v value) {
	if !s.epoch.Voting() || !s.undecided(tx) {
		return
	}
	at, c := s.at(tx, one), credential{}
	if own, voted := s.votes.Own(tx, at); voted { // perhaps under another version
		c = own.Credential
	} else if s.drawn {
		if c, _ = s.draw(s.epoch, s.seeds.Get(tx).tickets(), at); c.Seats == 0 {
			return
		}
	}
	s.votes.Say(tx, at, vote{v, c})
}

// In period 0 the filter timeout is a quarter of the configured timeout, and later a half. Every round
// waits for it, so it grows only as far as proposals need, whose blocks may come later. In odd periods
// it grows only if no proposal has come: members measure different delays, and the filter of one may
// outlast another's deadline.
//
// An odd period that begins with a pinned value has no filter timeout, since no proposal can change the
// vote. Otherwise a member whose configured timeout is three times another's would vote after that one's
// deadline in every period, because both grow alike. filteredByOthers prevents that only if the quick
// members have a third of the weight. Even periods still wait, for a bundle that unpins.
const filterDivisor = 4

// proposalWait returns how long proposals need, with a margin.
func (s *state) proposalWait() time.Duration { return s.epoch.ProposalDelay() * 5 / 4 }

// prolongFilter extends the filter timeout of an odd period to proposalWait, once, and reports whether
// it did. A replica with nothing to vote for would otherwise cast no soft vote in that period.
func (s *state) prolongFilter(tx *rule.Tx) bool {
	period := s.period.Get(tx)
	left := s.proposalWait() - s.epoch.Pace.Timeout(period)/2
	if period%2 == 0 || left <= 0 || s.prolonged.Get(tx) {
		return false
	}
	s.prolonged.Set(tx, true)
	s.timer.Arm(tx, left)
	return true
}

// armTimers starts the current step (abft-state-transitions-new-step).
func (s *state) armTimers(tx *rule.Tx) {
	at := s.at(tx, s.step.Get(tx))
	timeout := s.epoch.Timeout(at.Period)
	least, proposals := s.epoch.Pace.Timeout(at.Period), s.proposalWait()
	switch {
	case at.Step == propose && at.Period == 0:
		s.timer.Arm(tx, max(least/filterDivisor, proposals))
	case at.Step == propose && at.Period%2 == 1 && !s.pinned.Get(tx).isBottom():
		s.timer.Arm(tx, 0)
	case at.Step == propose && at.Period%2 == 1:
		s.timer.Arm(tx, least/2)
	case at.Step == propose:
		s.timer.Arm(tx, max(least/2, proposals))
	case at.Step == cert:
		s.timer.Arm(tx, timeout)
	default:
		doubling := consensus.Pacemaker{First: timeout / 2, Ratio: 2, Max: math.MaxInt64 / 4}
		s.timer.Arm(tx, s.jittered(at, doubling.Timeout(uint64(at.Step-next))))
		if !s.fastTimer.Armed(tx) {
			s.armFastTimer(tx)
		}
	}
}

func (s *state) armFastTimer(tx *rule.Tx) {
	timeout := pacing.Interval(s.epoch.Pace, s.period.Get(tx))
	s.fastTimer.Arm(tx, s.jittered(s.at(tx, late), 2*min(timeout, math.MaxInt64/8)))
}

// jittered returns between d and 2d, so that members do not all send at once.
func (s *state) jittered(at slot, d time.Duration) time.Duration {
	random := hash([]byte{byte(s.epoch.Self), byte(at.Round), byte(at.Period), byte(at.Step)})
	return d + d/256*time.Duration(random[0])
}
