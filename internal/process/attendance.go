package process

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/node/health"
)

// Evidence says how a replica learns that a validator takes part.
type Evidence uint8

// The kinds of evidence.
const (
	NoEvidence Evidence = iota // as while the replica catches up or has no peers
	Votes                      // each validator signs for each decision
	Slots                      // each signs a block in slots that everybody knows
	Lottery                    // each signs at least for a random share of the blocks, by its weight
	Routes                     // the members of a log sign nothing, but know whom they reach
)

// A validator is absent once it has missed so many turns in a row, and has kept missing them for Grace.
const (
	missedVotesMax = 10
	missedSlotsMax = 3
	missedDrawsMax = 20 // expected wins; a working validator has none of them once in e^20 times
)

// directSightings is how often a validator that was connected must be seen without a connection before
// it counts as relayed. Its last votes are reported only after it has gone.
const directSightings = 3

// Grace is how long a validator or a peer may be missing without a warning, as for a restart.
const Grace = 10 * time.Second

// idleMin is the shortest wait for transactions that counts like a stall. Without such waits, turns come
// often enough to tell an absent validator from one that has only lost its direct connection.
// During a wait, the latter can be reported absent until its next vote arrives through other nodes.
// A threshold as long as that of a stall would miss the pause of 5 s that the manual recommends.
const idleMin = 3 * time.Second

// Observation is what a replica has seen since the previous one.
type Observation struct {
	Evidence Evidence
	Quorum   uint64
	Members  []Observed

	Now     time.Time
	Passed  time.Duration // since the previous observation
	Fresh   time.Duration // for which a sighting counts
	Stalled bool
	Idle    bool // the replica has only waited for something to decide
}

// Observed is one validator in an [Observation].
type Observed struct {
	ID        consensus.ID
	Weight    uint64
	Seen      bool
	Turns     uint64 // that it has had; under Lottery, all blocks
	Reachable bool   // see host.MemberStatus
}

// ObserveHost compares two statuses of a host. The caller adds the times. With memberLinks, which is
// host.Traits.NeedsMemberLinks, a reachable member misses no turns: it may take part by unsigned messages.
func ObserveHost(before, now host.Status, memberLinks bool) Observation {
	if now.Log != nil {
		return observeLog(before, now)
	}
	o := Observation{Evidence: Votes, Quorum: uint64(now.Quorum)}
	o.Idle = before.Idle && now.Idle && before.Stats.Decided == now.Stats.Decided
	if now.SparseVotes {
		o.Evidence = Lottery
	}
	heard := map[consensus.ID]uint64{}
	for _, m := range before.Members {
		heard[m.ID] = m.Heard
	}
	seen := func(m host.MemberStatus) bool { return m.Heard > heard[m.ID] }
	var turns uint64
	if slices.ContainsFunc(now.Members, seen) { // an engine need not fill in Heard
		// A decision that was fetched from a peer does not show who else has voted.
		turns = growth(before.Stats.Decided-before.Stats.Learned, now.Stats.Decided-now.Stats.Learned)
	}
	for _, m := range now.Members {
		member := Observed{ID: m.ID, Weight: uint64(m.Weight), Seen: seen(m), Turns: turns, Reachable: m.Reachable}
		if memberLinks && m.Reachable {
			member.Turns = 0
		}
		o.Members = append(o.Members, member)
	}
	return o
}

func observeLog(before, now host.Status) Observation {
	o := Observation{Evidence: Routes, Quorum: uint64(now.Quorum)}
	turns := growth(before.Stats.Decided, now.Stats.Decided)
	for i, m := range now.Members {
		silent := now.Leader >= 0 && slices.Contains(now.Missing, i) // only a leader expects answers
		o.Members = append(o.Members, Observed{ID: m.ID, Weight: uint64(m.Weight), Seen: m.Reachable && !silent, Turns: turns, Reachable: m.Reachable})
	}
	return o
}

// growth returns 0 for a counter that has begun anew.
func growth(before, now uint64) uint64 { return now - min(before, now) }

// Attendance sums up observations. It is immutable, holds only the current validators, and its zero value is empty.
type Attendance struct {
	health.Participation
	records map[consensus.ID]record
	idleFor time.Duration
}

// record is what has happened since a validator was last seen.
type record struct {
	lastSeen time.Time
	fresh    time.Duration // for which that still counts
	direct   int           // see directSightings

	turns      uint64
	draws      float64 // the turns, weighted by its share of the weight
	missing    bool
	missingFor time.Duration
	absent     bool
}

// Next returns the attendance after an observation. If name is nil, validators appear by their IDs.
func (a Attendance) Next(o Observation, name func(consensus.ID) string) Attendance {
	if name == nil {
		name = consensus.ID.String
	}
	var total float64
	for _, m := range o.Members {
		total += float64(m.Weight)
	}
	next := Attendance{Participation: health.Participation{Quorum: o.Quorum}, records: map[consensus.ID]record{}}
	if o.Idle {
		next.idleFor = a.idleFor + o.Passed
	}
	o.Stalled = o.Stalled || next.idleFor >= idleMin
	for _, m := range o.Members {
		r := a.records[m.ID].next(o, m, float64(m.Weight)/total)
		v := health.Validator{Name: name(m.ID), Key: hex.EncodeToString([]byte(m.ID)), Weight: m.Weight, Presence: r.presence(m), LastSeen: r.lastSeen}
		if o.Evidence != NoEvidence && o.Evidence != Lottery {
			v.MissedTurns = new(r.turns)
		}
		next.records[m.ID] = r
		next.Validators = append(next.Validators, v)
	}
	return next
}

func (r record) next(o Observation, m Observed, share float64) record {
	if m.Reachable {
		r.direct = directSightings
	} else if m.Seen && r.absent { // its last votes came long ago, so this one was relayed
		r.direct = 0
	} else if m.Seen {
		r.direct = max(0, r.direct-1)
	}
	switch {
	case o.Evidence == NoEvidence:
		return record{lastSeen: r.lastSeen}
	case m.Seen:
		return record{lastSeen: o.Now.UTC(), fresh: o.Fresh, direct: r.direct}
	}
	r.fresh -= o.Passed
	r.turns += m.Turns
	r.draws += share * float64(m.Turns)
	if r.missing {
		r.missingFor += o.Passed
	}
	if o.Idle && m.Reachable && !r.missedTooMany(o.Evidence) { // it is back, and may get no turn for a long time
		r.absent = false
		if r.turns == 0 { // it has missed nothing, so its next restart has the whole Grace
			r.missing = false
			r.missingFor = 0
		}
	}
	gone := o.Evidence == Routes || o.Stalled && r.disconnected(m) // a stall gives nobody a turn
	if gone || m.Turns > 0 {
		r.missing = true
		r.absent = r.absent || r.missingFor >= Grace && (gone || r.missedTooMany(o.Evidence))
	}
	return r
}

func (r record) missedTooMany(e Evidence) bool {
	switch e {
	case Slots:
		return r.turns >= missedSlotsMax
	case Lottery:
		return r.draws >= missedDrawsMax
	}
	return r.turns >= missedVotesMax
}

func (r record) disconnected(m Observed) bool { return r.direct > 0 && !m.Reachable }

func (r record) presence(m Observed) health.Presence {
	switch {
	case r.absent:
		return health.PresenceAbsent
	case r.fresh > 0 && !r.disconnected(m):
		return health.PresenceActive
	}
	return health.PresenceUnknown
}

// CheckParticipation warns of absent validators. Without any it returns the zero Condition.
func CheckParticipation(p health.Participation) health.Condition {
	var absent []string
	var total uint64
	for _, v := range p.Validators {
		total += v.Weight
		if v.Presence == health.PresenceAbsent {
			absent = append(absent, v.Name)
		}
	}
	if len(absent) == 0 {
		return health.Condition{}
	}
	slices.Sort(absent)
	return health.Condition{
		Kind: health.AbsentValidators, Warning: true,
		Cause:  fmt.Sprintf("absent from consensus: %s, with weight %d of %d; %s", listSome(absent, ", "), p.Weight(health.PresenceAbsent), total, describeSpare(p)),
		Remedy: "have their operators check them and their connections, and postpone maintenance of the others",
	}
}

func describeSpare(p health.Participation) string {
	spare, known := p.Spare()
	switch {
	case !known:
		return "the weight that may still fail is unknown"
	case p.Weight(health.PresenceActive) < p.Quorum:
		return fmt.Sprintf("the others are below the quorum of %d", p.Quorum)
	case p.Weight(health.PresenceUnknown) > 0:
		return fmt.Sprintf("at least weight %d may still fail", spare)
	case spare == 0:
		return "the next failure loses the quorum"
	}
	return fmt.Sprintf("weight %d may still fail", spare)
}
