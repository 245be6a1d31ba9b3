package roster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/health"
)

// waitingMax is how many candidates are listed. Anybody can register one.
const waitingMax = 10

// State is what a validator is doing.
type State string

// The values of a State. The first four have a seat.
const (
	Active  State = "active"
	Absent  State = "absent"
	Unknown State = "unknown" // the node cannot tell whether it takes part
	Leaving State = "leaving" // its seat ends in a later epoch
	Joining State = "joining" // its seat begins in a later epoch
	Jailed  State = "jailed"  // or retired, which the ledger records in the same way
	Waiting State = "waiting" // it has stake, and is not elected
)

// Roster is one node's view of the validators.
type Roster struct {
	Epoch   uint64     `json:"epoch"`
	Hash    chain.Hash `json:"hash"`    // of the set of seats
	Summary string     `json:"summary"` // a sentence that counts the states
	Weight  uint64     `json:"weight"`  // of all seats

	// Spare is the weight that may still fail, or nil if it is unknown. It is a part of Voting, which
	// differs from Weight under a protocol that ignores weights.
	Spare  *uint64 `json:"spare,omitempty"`
	Voting uint64  `json:"voting"`
	Alarm  string  `json:"alarm,omitempty"` // a sentence, if the quorum is lost or about to be

	ComingEpoch uint64 `json:"coming_epoch,omitempty"` // from which the coming weights count, or 0 if it is unknown

	Validators []Validator `json:"validators"` // the seats by weight, and then the others
	Notes      []string    `json:"notes"`      // sentences on what the list lacks
}

// Validator is a line of a [Roster]. Its weight is 0 without a seat.
type Validator struct {
	api.Validator
	State       State     `json:"state"`
	Remark      string    `json:"remark,omitempty"` // what the state leaves unsaid
	LastSeen    time.Time `json:"last_seen,omitzero"`
	MissedTurns *uint64   `json:"missed_turns,omitempty"`

	ComingWeight *uint64 `json:"coming_weight,omitempty"` // if a change of its weight is decided
	Bonded       uint64  `json:"bonded,omitempty"`        // tokens, which the next election turns into weight
}

// Read asks a node. It fails only if the node does not give its seats.
func Read(ctx context.Context, c *api.Client) (Roster, error) {
	seats, err := api.Get[api.Seats](ctx, c, "/validators")
	if err != nil {
		return Roster{}, err
	}
	r := Roster{Epoch: seats.Epoch, Hash: seats.Hash, Notes: []string{}}
	consensus, err := api.Get[api.Consensus](ctx, c, "/consensus")
	switch {
	case err != nil && !isNotFound(err):
		r.note("The node has not said who takes part: %v.", err)
	case len(consensus.Participation) == 0:
		r.note("The node does not say who takes part. A public port never does.")
	}
	records, err := readRecords(ctx, c)
	if err != nil {
		r.note("Jailed and waiting validators may be missing: %v.", err)
	}
	r.addSeats(seats, consensus.Participation, records)
	r.addOthers(seats, records)
	r.addComing(seats, records)
	r.setSpare(consensus)
	r.summarize()
	r.limitWaiting()
	return r, nil
}

func (r *Roster) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

func (r *Roster) addSeats(seats api.Seats, participation []health.Validator, records map[string]record) {
	upcoming := byKey(seats.Upcoming)
	observed := map[string]health.Validator{}
	for _, v := range participation {
		observed[v.Key] = v
	}
	for _, seat := range seats.Validators {
		seen, rec := observed[seat.Key], records[seat.Key]
		v := Validator{Validator: seat, State: stateOf(seen.Presence), LastSeen: seen.LastSeen, MissedTurns: seen.MissedTurns}
		_, stays := upcoming[seat.Key]
		if len(upcoming) == 0 { // the ledger cannot tell so far ahead
			stays = !rec.Jailed
		}
		switch {
		case !stays && rec.Jailed:
			v.State, v.Remark = Leaving, rec.cause()+stillSeated(seen.Presence)
		case !stays:
			v.State, v.Remark = Leaving, "not elected again"+stillSeated(seen.Presence)
		case rec.Jailed: // as the last validator, or under a protocol with fixed validators
			v.Remark = rec.cause() + ", but keeps its seat"
		}
		r.Weight += seat.Weight
		r.Validators = append(r.Validators, v)
	}
	slices.SortFunc(r.Validators, func(a, b Validator) int { return cmp.Or(cmp.Compare(b.Weight, a.Weight), byName(a, b)) })
}

func stateOf(p health.Presence) State {
	switch p {
	case health.PresenceActive:
		return Active
	case health.PresenceAbsent:
		return Absent
	}
	return Unknown
}

// stillSeated ends the remark on a leaving validator, on whose votes the quorum still depends.
func stillSeated(p health.Presence) string {
	if p == health.PresenceAbsent {
		return "; absent"
	}
	return "; keep its node running"
}

// addOthers lists those without a seat: the joining, the jailed and the waiting.
func (r *Roster) addOthers(seats api.Seats, records map[string]record) {
	listed, former := byKey(seats.Validators), byKey(seats.Former)
	for _, v := range seats.Upcoming {
		if _, seated := listed[v.Key]; !seated {
			listed[v.Key] = v
			v.Weight = 0
			r.Validators = append(r.Validators, Validator{Validator: v, State: Joining, Remark: "elected; its node must run"})
		}
	}
	var jailed, waiting []Validator
	for key, rec := range records {
		if _, done := listed[key]; done {
			continue
		}
		// The node names later validators in the same way, and an address of kvledger is its key.
		v := api.Validator{Name: cmp.Or(former[key].Name, fmt.Sprintf("%.8s", key)), Key: key, Address: key}
		switch {
		case rec.Punished:
			jailed = append(jailed, Validator{Validator: v, State: Jailed, Remark: "slashed, and cannot return"})
		case rec.Jailed:
			jailed = append(jailed, Validator{Validator: v, State: Jailed, Remark: "jailed or retired until its owner sends unjail"})
		case rec.Bonded.Tokens > 0:
			waiting = append(waiting, Validator{Validator: v, State: Waiting, Remark: "has stake, but is not elected"})
		}
	}
	byStake := func(a, b Validator) int {
		return cmp.Or(cmp.Compare(records[b.Key].Bonded.Tokens, records[a.Key].Bonded.Tokens), byName(a, b))
	}
	slices.SortFunc(jailed, byStake)
	slices.SortFunc(waiting, byStake)
	r.Validators = slices.Concat(r.Validators, jailed, waiting)
}

// addComing adds the stake that does not count yet.
func (r *Roster) addComing(seats api.Seats, records map[string]record) {
	r.ComingEpoch = seats.UpcomingEpoch
	upcoming := byKey(seats.Upcoming)
	for i, v := range r.Validators {
		r.Validators[i].Bonded = records[v.Key].Bonded.Tokens
		if coming := upcoming[v.Key].Weight; len(upcoming) > 0 && coming != v.Weight {
			r.Validators[i].ComingWeight = &coming
		}
	}
}

// limitWaiting shortens the end of the list.
func (r *Roster) limitWaiting() {
	first := slices.IndexFunc(r.Validators, func(v Validator) bool { return v.State == Waiting })
	if first >= 0 && len(r.Validators) > first+waitingMax {
		r.Validators = r.Validators[:first+waitingMax]
		r.note("Only the %d waiting validators with the most stake are listed. The table %s has all.", waitingMax, recordTable)
	}
}

func (r *Roster) setSpare(c api.Consensus) {
	seen := health.Participation{Validators: c.Participation}
	active, unknown := seen.Weight(health.PresenceActive), seen.Weight(health.PresenceUnknown)
	r.Spare = c.SpareWeight
	r.Voting = active + unknown + seen.Weight(health.PresenceAbsent)
	switch {
	case r.Spare == nil:
	case active+unknown < c.Quorum:
		r.Alarm = "Too much weight is absent: the chain has lost its quorum."
	case unknown > 0: // they may yet turn out to be active
	case !canSpareOne(c.Participation, *r.Spare):
		r.Alarm = "The next failure of a validator stops the chain."
	}
}

func canSpareOne(participation []health.Validator, spare uint64) bool {
	return slices.ContainsFunc(participation, func(v health.Validator) bool {
		return v.Presence == health.PresenceActive && v.Weight <= spare
	})
}

func (r *Roster) summarize() {
	counts := map[State]int{}
	for _, v := range r.Validators {
		counts[v.State]++
	}
	var parts []string
	for _, state := range []State{Active, Absent, Unknown, Leaving, Joining, Jailed, Waiting} {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	r.Summary = fmt.Sprintf("Validators in epoch %d: %s.", r.Epoch, cmp.Or(strings.Join(parts, ", "), "none"))
}

func byKey(validators []api.Validator) map[string]api.Validator {
	found := map[string]api.Validator{}
	for _, v := range validators {
		found[v.Key] = v
	}
	return found
}

// byName puts node9 before node10.
func byName(a, b Validator) int {
	return cmp.Or(len(a.Name)-len(b.Name), strings.Compare(a.Name, b.Name), strings.Compare(a.Key, b.Key))
}
