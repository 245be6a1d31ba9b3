package tendermint

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// step is where a validator is in a round: the paper's step_p. The order matters: rules ask for "step >= prevote".
type step uint8

// String is the paper's word.
func (s step) String() string {
	return [...]string{"waiting", "done", "propose", "prevote", "precommit"}[s]
}

const (
	waiting   step = iota // between heights: for work, or for others to begin
	done                  // between heights: decided, until the application has applied it
	propose               // until a prevote is said
	prevote               // until a precommit is said
	precommit             // until the next round
)

// slot is where a validator has one thing to say.
type slot struct {
	Height Height
	Round  Round
	Kind   Kind
}

// said is what it says there. Only a proposal has a ValidRound, and only one whose block is not valid is Invalid, which its receivers
// find out for themselves: valid(v) is a fact when the proposal is.
type said struct {
	Value      Value
	ValidRound Round
	Invalid    bool
}

// String is the value and, if there is one, the validRound.
func (s said) String() string {
	out := s.Value.String()
	if s.ValidRound != NoRound {
		out += fmt.Sprintf(" vr=%d", s.ValidRound)
	}
	if s.Invalid {
		out += " (not valid)"
	}
	return out
}

func vote(v Value) said { return said{v, NoRound, false} }

// choice is a value and the round it was locked or found valid in: lockedValue and lockedRound, validValue and validRound.
type choice struct {
	Value Value
	Round Round
}

// String is the value and its round.
func (c choice) String() string {
	if c.none() {
		return "none"
	}
	return fmt.Sprintf("%v@%d", c.Value, c.Round)
}

func (c choice) none() bool { return c.Round == NoRound }

// Machine is a validator's state, by the names of the paper. What stands in it belongs to the rules; see [World].
type Machine opaque.State

// machine holds the cells of a Machine.
type machine struct {
	self     rule.Peer
	settings settings

	height  *rule.Var[Height] // h_p
	round   *rule.Var[Round]  // round_p
	step    *rule.Var[step]   // step_p
	locked  *rule.Var[choice] // lockedValue_p, lockedRound_p
	valid   *rule.Var[choice] // validValue_p, validRound_p
	decided *rule.Var[Value]  // decision_p[h_p]; nil: none yet

	said *rule.Pool[slot, said] // every message of this height that is known, by all authors

	// What the paper leaves to its surroundings, lost in a crash.
	work  *rule.Var[bool]  // there is something to propose, or an empty block is due
	ready *rule.Var[Value] // the result of getValue(); nil: not yet
	awake *rule.Var[bool]  // false after a start until timers run again
	told  *rule.Var[bool]  // the host has the decision and its certificate

	timeoutPropose, timeoutPrevote, timeoutPrecommit *rule.Timer
}

// settings are what a table is made with. They do not change while it runs: a new set of validators gets a new table.
type settings struct {
	set    *consensus.Set
	share  func(total consensus.Weight) consensus.Weight // what a quorum is: consensus.TwoThirds
	leader func(Height, Round) rule.Peer                 // proposer(h, r)
	height Height                                        // to begin with
	window int                                           // rounds beyond one's own in which others are heard
	pace   consensus.Pacemaker                           // of all three timeouts
	paced  func(round uint64) time.Duration              // if set, it takes the place of pace for the proposal
	facts  *host.FactKind[slot, said]
	first  initial

	awaitsOwnBuild func() bool // see host.Epoch; nil without the host
}

// initial is the state of a new machine. A replica begins with the zero value.
type initial struct {
	step        step
	awake, told bool
}

// newMachine declares a validator's state.
func newMachine(s *rule.Space, c settings) *machine {
	nothing := choice{Round: NoRound}
	m := &machine{
		self: s.Self(), settings: c,
		height:           rule.Durable(s, "height", c.height),
		round:            rule.Durable(s, "round", Round(0)),
		step:             rule.Durable(s, "step", c.first.step),
		locked:           rule.Durable(s, "locked", nothing),
		valid:            rule.Durable(s, "valid", nothing),
		decided:          rule.Durable(s, "decided", Value{}),
		work:             rule.Volatile(s, "work", false),
		ready:            rule.Volatile(s, "ready", Value{}),
		awake:            rule.Volatile(s, "awake", c.first.awake),
		told:             rule.Volatile(s, "told", c.first.told),
		timeoutPropose:   s.Timer("timeoutPropose"),
		timeoutPrevote:   s.Timer("timeoutPrevote"),
		timeoutPrecommit: s.Timer("timeoutPrecommit"),
	}
	m.said = rule.NewPool[slot, said](s, poolName, rule.Limits[slot]{
		Authors:  c.set.Len(),
		SlotsMax: slotsMax,
		Weight:   func(author rule.Peer, _ slot) uint64 { return uint64(c.set.At(int(author)).Weight) },
		Below:    func(s, floor slot) bool { return s.Height < floor.Height },
		Also:     func(_ slot, weight uint64) bool { return weight >= m.some() },
	})
	return m
}

// slotsMax bounds what one author can have said in one height: three things a round. The host's window is the bound that is met.
const slotsMax = 3 << 16

// Thresholds, by weight.
func (m *machine) quorum() uint64 { return uint64(m.settings.share(m.settings.set.Total())) }   // 2f+1
func (m *machine) some() uint64   { return uint64(consensus.OneThird(m.settings.set.Total())) } // f+1

func (m *machine) at(tx *rule.Tx, r Round, k Kind) slot { return slot{m.height.Get(tx), r, k} }

// here is a slot of the current round.
func (m *machine) here(tx *rule.Tx, k Kind) slot { return m.at(tx, m.round.Get(tx), k) }

func (m *machine) leads(tx *rule.Tx, r Round) bool {
	return m.settings.leader(m.height.Get(tx), r) == m.self
}

// proposed is PROPOSAL(h, r, v, vr) from proposer(h, r).
func (m *machine) proposed(tx *rule.Tx, r Round, s said) bool {
	return m.said.Has(tx, m.settings.leader(m.height.Get(tx), r), m.at(tx, r, Proposal), s)
}

// proposedEver is PROPOSAL(h, r, v, *): with any validRound.
func (m *machine) proposedEver(tx *rule.Tx, r Round, s said) bool {
	for s.ValidRound = NoRound; s.ValidRound < r; s.ValidRound++ {
		if m.proposed(tx, r, s) {
			return true
		}
	}
	return false
}

func (m *machine) votes(tx *rule.Tx, r Round, k Kind, v Value) uint64 {
	return m.said.Weight(tx, m.at(tx, r, k), vote(v))
}

func (m *machine) anyVotes(tx *rule.Tx, r Round, k Kind) uint64 {
	return m.said.WeightAny(tx, m.at(tx, r, k))
}

// proposals is the domain of rules about proposals of the current round with any validRound: each value at least once.
func proposals(tx *rule.Tx, m *machine) []said {
	return m.said.Values(tx, m.here(tx, Proposal))
}

// newProposals are those with validRound -1.
func newProposals(tx *rule.Tx, m *machine) []said {
	return slices.DeleteFunc(proposals(tx, m), func(s said) bool { return s.ValidRound != NoRound })
}

// oldProposals are the others.
func oldProposals(tx *rule.Tx, m *machine) []said {
	return slices.DeleteFunc(proposals(tx, m), func(s said) bool { return s.ValidRound == NoRound })
}

// say is a broadcast of the paper: it leaves when it is durable, and counts at once.
// A replica that is no validator only listens.
func (m *machine) say(tx *rule.Tx, k Kind, s said) {
	if int(m.self) < m.settings.set.Len() {
		m.said.Say(tx, m.here(tx, k), s)
	}
}

// spoke reports that the validator has said something of a kind in this round.
func (m *machine) spoke(tx *rule.Tx, k Kind) bool {
	_, ok := m.said.Own(tx, m.here(tx, k))
	return ok
}

// prevotes and precommits say a vote, and goes on to the next step.
func (m *machine) prevotes(tx *rule.Tx, v Value) {
	m.say(tx, Prevote, vote(v))
	m.step.Set(tx, prevote)
	m.timeoutPropose.Stop(tx)
}

func (m *machine) precommits(tx *rule.Tx, v Value) {
	m.say(tx, Precommit, vote(v))
	m.step.Set(tx, precommit)
	m.timeoutPrevote.Stop(tx)
}

// startRound is lines 11 to 21, but for the proposal itself, which is L14's. The proposer has a timeout too: getValue may take long.
func (m *machine) startRound(tx *rule.Tx, r Round) {
	m.round.Set(tx, r)
	m.step.Set(tx, propose)
	m.timeoutPrevote.Stop(tx)
	m.timeoutPrecommit.Stop(tx)
	m.arm(tx, m.timeoutPropose)
	m.tell(tx)
}

func (m *machine) arm(tx *rule.Tx, t *rule.Timer) {
	timeout := m.settings.pace.Timeout
	if t == m.timeoutPropose && m.settings.paced != nil {
		timeout = m.settings.paced
	}
	t.Arm(tx, max(timeout(uint64(m.round.Get(tx))), time.Nanosecond))
}

// tell reports the machine's position to the host, and calls getValue() if it needs a value. Neither
// waits for the disk: nobody else hears of them, and a start repeats them.
func (m *machine) tell(tx *rule.Tx) {
	h, r, s := m.height.Get(tx), m.round.Get(tx), m.step.Get(tx)
	tx.Early(rule.Host, host.Entered{View: slot{Height: h, Round: r}.view(), Leader: int(m.settings.leader(h, r)), Idle: s == waiting})
	if s == propose && m.leads(tx, r) && m.valid.Get(tx).none() && m.ready.Get(tx) == (Value{}) && !m.spoke(tx, Proposal) {
		tx.Early(rule.Host, host.Build{Height: uint64(h)})
	}
}
