package host

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
)

// Status is a replica's view of consensus. Members are referred to by their index in Members.
type Status struct {
	Protocol string           `json:"protocol"`
	Running  bool             `json:"running"`
	Voting   bool             `json:"voting"`
	Epoch    uint64           `json:"epoch"`
	Height   uint64           `json:"height"` // the last one applied
	Round    uint64           `json:"round"`  // or term
	Leader   int              `json:"leader"` // -1 if there is none
	Members  []MemberStatus   `json:"members"`
	Missing  []int            `json:"missing"` // members whose vote this replica waits for
	Quorum   consensus.Weight `json:"quorum"`
	Idle     bool             `json:"idle"`              // there is nothing to decide
	Since    time.Time        `json:"since"`             // the last decision, the start, or the end of idleness
	Waiting  string           `json:"waiting,omitempty"` // what holds the replica up, other than votes
	Stats    Stats            `json:"stats"`
	Log      *LogStatus       `json:"log,omitempty"` // nil without Traits.Log
	DAG      []Vertex         `json:"dag,omitempty"` // the newest, by arrival; shared, so do not change it

	Rules *VersionStatus `json:"rules,omitempty"` // nil if the protocol has only one version
	Era   uint64         `json:"era,omitempty"`   // see RecoverConfig.Era

	Warning string `json:"warning,omitempty"` // see WarningNote

	// SnapshotConflict names the members that sign other snapshots than this replica has saved: see
	// Config.CompareSnapshots. Warning repeats it, unless the rules have one of their own.
	SnapshotConflict string `json:"-"`

	// EraConflict is the cause of a chain node's condition wrong_era. The node sets it; a bare replica leaves it empty.
	EraConflict string `json:"era_conflict,omitempty"`

	SparseVotes bool `json:"-"` // see Traits.SparseVotes

	heard    map[consensus.ID]sighting // as of the last decision
	disputed string                    // describes a sign of divergence since the last decision
	cutShort string                    // says that Pace.Max keeps rounds shorter than blocks call for
	abstains string                    // says that the member is below Config.VoteFrom
}

// MemberStatus is a member and what it has said in the current round.
type MemberStatus struct {
	ID     consensus.ID     `json:"-"`
	Key    string           `json:"key"` // the ID in hexadecimal
	Weight consensus.Weight `json:"weight"`
	Votes  []string         `json:"votes"` // see Admission.Step

	// Heard is the height that was being decided when the replica last verified a fact of this member. It is
	// updated with each decision, and is 0 before the first fact and in a log.
	Heard uint64 `json:"-"`
	// Reachable is [Replica.Reachable], and true for the replica itself.
	Reachable bool `json:"-"`
}

func memberStatus(m consensus.Member) MemberStatus {
	return MemberStatus{ID: m.ID, Key: hex.EncodeToString([]byte(m.ID)), Weight: m.Weight}
}

// Stats are counters since the start of Run, and two gauges.
type Stats struct {
	Decided   uint64 `json:"decided"`
	Learned   uint64 `json:"learned"` // of those, decisions that came from peers
	Rounds    uint64 `json:"rounds"`
	Signed    uint64 `json:"signed"`
	Verified  uint64 `json:"verified"` // signatures
	Batches   uint64 `json:"batches"`  // calls of Config.Verify
	Admitted  uint64 `json:"admitted"`
	Dropped   uint64 `json:"dropped"` // known, outdated or too far ahead
	Refused   uint64 `json:"refused"`
	Offences  uint64 `json:"offences"`
	Discarded uint64 `json:"discarded"` // valid bodies that lost to a decision

	Bodies     int `json:"bodies"`      // in memory now, apart from recent decisions
	EarlyBytes int `json:"early_bytes"` // held now for later rounds, heights and epochs
}

// Explain says in one line what the replica waits for. If name is nil, members appear by their IDs.
func (s Status) Explain(name func(consensus.ID) string) string {
	text := s.explainWait(name)
	if s.Running && !s.Idle && s.disputed != "" {
		text += "; " + s.disputed
	}
	if s.Running && !s.Idle && s.cutShort != "" {
		text += "; " + s.cutShort
	}
	if s.Running && s.abstains != "" {
		text += "; " + s.abstains
	}
	if s.Running && s.EraConflict != "" {
		text += "; " + s.EraConflict
	}
	return text
}

func (s Status) explainWait(name func(consensus.ID) string) string {
	if name == nil {
		name = consensus.ID.String
	}
	var heard consensus.Weight
	for _, m := range s.Members {
		heard += m.Weight
	}
	var missing []string
	for _, i := range s.Missing {
		missing, heard = append(missing, name(s.Members[i].ID)), heard-s.Members[i].Weight
	}
	at := fmt.Sprintf("at height %d, round %d", s.Height+1, s.Round)
	switch {
	case !s.Running:
		return "not running"
	case s.Waiting != "":
		return fmt.Sprintf("waiting %s for %s", at, s.Waiting)
	case s.Idle:
		return "idle " + at
	case heard < s.Quorum:
		return fmt.Sprintf("no quorum %s: no votes from %s", at, strings.Join(missing, ", "))
	}
	return "no decision yet " + at
}

// EventKind says what an [Event] reports.
type EventKind string

// The kinds of events, and the fields that each sets besides Epoch, Height and Round.
const (
	EventEpoch     EventKind = "epoch"     // the rules have started
	EventRound     EventKind = "round"     // Member is the leader, if there is one
	EventFact      EventKind = "fact"      // Member, Step, and Body for a proposal
	EventBuilt     EventKind = "built"     // Body, Parent
	EventValidated EventKind = "validated" // Body, Parent, and Err if it is invalid
	EventPreferred EventKind = "preferred" // Body
	EventDecided   EventKind = "decided"   // Body, Parent
	EventDiscarded EventKind = "discarded" // Body, Parent
	EventOffence   EventKind = "offence"   // Member, Step
	EventStalled   EventKind = "stalled"   // no decision for several timeouts; see Status.Explain
)

// Event is one step of consensus, for logs, traces and dashboards.
type Event struct {
	Kind                 EventKind
	Epoch, Height, Round uint64
	Member               consensus.ID
	Step                 string
	Body, Parent         chain.Hash
	Err                  error
}
