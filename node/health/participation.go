package health

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Presence says whether a validator takes part in consensus, as far as one node can tell.
type Presence string

// The values of a Presence.
const (
	PresenceActive  Presence = "active"  // it has recently taken part
	PresenceAbsent  Presence = "absent"  // it has been missing for longer than delays or chance explain
	PresenceUnknown Presence = "unknown" // the node has too little evidence for either
)

// Validator is what a node has observed of one validator since the node's start.
type Validator struct {
	Name     string    `json:"name"`
	Key      string    `json:"key"` // in hexadecimal
	Weight   uint64    `json:"weight"`
	Presence Presence  `json:"presence"`
	LastSeen time.Time `json:"last_seen,omitzero"` // by the node's clock; zero if never
	// MissedTurns counts the decisions without it since then, or its own slots under round-robin leaders.
	// It is nil if the node cannot know the turns, as under a secret lottery.
	MissedTurns *uint64 `json:"missed_turns,omitempty"`
}

// Participation is one node's view of all validators. It is shared, so do not change it.
type Participation struct {
	Validators []Validator `json:"validators"`
	Quorum     uint64      `json:"quorum"` // the weight that progress needs; 0 if it is unknown
}

// Weight returns the weight of the validators with a presence.
func (p Participation) Weight(of Presence) (sum uint64) {
	for _, v := range p.Validators {
		if v.Presence == of {
			sum += v.Weight
		}
	}
	return sum
}

// Spare returns how much of the active weight may still fail without the loss of the quorum. It
// returns false if the quorum depends on validators whose presence is unknown.
func (p Participation) Spare() (weight uint64, known bool) {
	active := p.Weight(PresenceActive)
	if p.Quorum > 0 && active >= p.Quorum {
		return active - p.Quorum, true
	}
	return 0, active+p.Weight(PresenceUnknown) < p.Quorum
}

// validatorSeriesMax is how many validators have metrics of their own.
const validatorSeriesMax = 64

// ParticipationStats are the figures of a [Participation]. The tags are for package trace/promsink.
type ParticipationStats struct {
	Weights map[string]uint64 `metric:"validators_weight,presence" help:"Weight of the active, absent and unknown validators."`
	Quorum  uint64            `metric:"quorum_weight" help:"Weight that progress needs; 0 if it is unknown."`
	Spare   float64           `metric:"spare_weight" help:"Active weight that may still fail; NaN if it is unknown."`

	Absent      map[string]int    `metric:"validator_absent,validator" help:"1 if the validator is absent, 0 if it is active; no series if that is unknown."`
	LastSeen    map[string]int64  `metric:"validator_last_seen_timestamp_seconds,validator" help:"When the validator last took part."`
	MissedTurns map[string]uint64 `metric:"validator_missed_turns,validator" help:"Turns that the validator has missed since then."`
}

// Stats returns the totals, and the figures of up to 64 validators: first the absent ones, then the heaviest.
func (p Participation) Stats() ParticipationStats {
	s := ParticipationStats{
		Weights: map[string]uint64{}, Quorum: p.Quorum, Spare: math.NaN(),
		Absent: map[string]int{}, LastSeen: map[string]int64{}, MissedTurns: map[string]uint64{},
	}
	for _, presence := range []Presence{PresenceActive, PresenceAbsent, PresenceUnknown} {
		s.Weights[string(presence)] = p.Weight(presence)
	}
	if spare, known := p.Spare(); known {
		s.Spare = float64(spare)
	}
	ranked := slices.Clone(p.Validators)
	slices.SortFunc(ranked, func(a, b Validator) int {
		return cmp.Or(b.absence()-a.absence(), cmp.Compare(b.Weight, a.Weight), cmp.Compare(a.Key, b.Key))
	})
	taken := map[string]bool{}
	for _, v := range ranked[:min(len(ranked), validatorSeriesMax)] {
		label := v.Name
		if taken[label] { // a name may be only the start of a key
			label = v.Key
		}
		taken[label] = true
		if v.Presence != PresenceUnknown {
			s.Absent[label] = v.absence()
		}
		if !v.LastSeen.IsZero() {
			s.LastSeen[label] = v.LastSeen.Unix()
		}
		if v.MissedTurns != nil {
			s.MissedTurns[label] = *v.MissedTurns
		}
	}
	return s
}

func (v Validator) absence() int {
	if v.Presence == PresenceAbsent {
		return 1
	}
	return 0
}
