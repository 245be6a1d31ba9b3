package host

import (
	"bytes"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec says what package assure is to verify of a protocol. It is plain data, so a protocol that
// declares one links neither the model checker nor the simulator.
type Spec[P any] struct {
	Protocol Protocol   // a Family[P] or a LogFamily[P]
	Models   []Model[P] // small ones first; at least one must have crashes

	// Invariant must be nil in every state, besides agreement and validity, which are always
	// checked. It gets the correct members in ascending order. Lemmas must be nil too, but a guard
	// whose deletion breaks only a lemma does not count as necessary.
	Invariant, Lemmas func(tx *rule.Tx, members []P) error

	// SwitchInvariant replaces both in the walks in which members switch to a newer Epoch.Version one
	// by one. It must not assume that they agree on what differs between versions, such as the leader.
	SwitchInvariant func(tx *rule.Tx, members []P) error

	// FaultyFacts lists what m.Faulty may send, with bodies from [ModelBody]. List only what passes
	// Admission.Check, and as Admission.Checked returns it. In a pool without a list they send
	// whatever a rule asks for.
	FaultyFacts func(e Epoch, m Model[P]) []rule.FaultyFacts

	// Delays is the number of message delays from a proposal to its decision without faults: on the
	// last member, or for a log on the leader. 0 leaves it unchecked.
	Delays int

	// PollBytes is what a member may send another in each round trip, if the protocol polls whether
	// or not anything is decided. It adds to the traffic budget of the simulations.
	PollBytes int

	// Rates are the experiments of a protocol whose guarantees are probabilistic.
	Rates []FailureRate

	// Listed gives a reason for each gap that would otherwise fail the check. The key is RULE for a
	// rule that never fires, RULE/CONJUNCT for a conjunct whose deletion breaks nothing, and
	// "forget CELL" for a durable cell whose loss breaks nothing. "progress", or "progress in MODEL",
	// says why correct members may fail to decide on a timely network.
	Listed map[string]string
}

// FailureRate is a random experiment, and a bound on the probability that one trial of it fails.
type FailureRate struct {
	Name   string
	Bound  float64
	Trials int                    // a hundred times as many with CheckOptions.Long
	Fails  func(seed uint64) bool // runs one trial
}

// Model bounds one check of the rules, within the first epoch. Messages may be lost, duplicated and
// reordered, and a running timer may expire at any moment.
type Model[P any] struct {
	Name    string
	Members int         // of weight 1 each, unless Weights is set
	Faulty  []rule.Peer // Byzantine; in a log they are down
	Rounds  uint64      // the last round, term or slot that a member may report; 0: no bound
	Heights uint64      // the last height that a member may decide; 0: no bound
	Crashes int         // in all

	// Weights has the weight of each member of a Family. Walks by rounds also try other weights. They
	// check Spec.Invariant with those only if some model has Weights, since it may count members.
	Weights []consensus.Weight

	Protocol Protocol // if set, it replaces Spec.Protocol: the same rules with smaller parameters

	Steps  int  // if positive, the model is walked at random for so many steps, and not searched
	States int  // after which a search stops, and says so; default 50,000
	Long   bool // only with CheckOptions.Long

	// Turns makes a step a whole turn, with one message unless the model is walked. Otherwise a step
	// is one rule, and rules fire in any order.
	Turns bool

	// These are as in rule.World.
	Once, Unsynced, UntrackedTimers bool

	// SlowHost makes each answer of the host a step of its own, and lets members learn decisions from
	// each other. Otherwise the host answers within the step that asks. Set it for walks of a Family.
	SlowHost bool

	// For a log: how many requests of each kind there are in all. A change needs a read before it.
	Commands, Reads, Changes, Transfers, Compactions int

	Joiners int // for a log: so many of the last members start as learners

	Omit  []string         // rules to leave out, by the beginnings of their names
	Moves []rule.Rule[[]P] // further steps of the environment, such as Byzantine direct messages

	// Goal must hold in some state. By default a member decides, or commits a command if there are any.
	// States in which Bound is false are not entered.
	Goal, Bound func(tx *rule.Tx, members []P) bool
}

// CheckOptions select the extent of a verification.
type CheckOptions struct {
	Seeds int    // of each simulated network, which 0 skips, and of the walks of each model
	Long  bool   // include the long models, and allow ten times the states and steps
	Drop  string // RULE/CONJUNCT: only delete this conjunct, and return what breaks

	// Shards divides the seeds among so many runs, of which this is number Shard, from 0. Only shard 0
	// checks latencies and models.
	Shard, Shards int

	// Network, if set, names the only simulation to run. An unknown name is an error that lists them all.
	Network string
}

// InvalidPayload marks a [ModelBody] that the application refuses.
const InvalidPayload = '!'

// ModelBody returns the hash of a body in a model. parent is zero at the first height and with
// Traits.Merges. payload is a letter or [InvalidPayload]. Correct members build 'a' plus their
// number, in upper case after a restart, so 'x' and 'y' suit the faulty.
//
// The hash spells the chain, and counterexamples print it that way: <1a2x> is the body with token 2
// and payload 'x' on top of member 0's body with token 1. Tokens count modulo 36. ModelBody panics
// beyond 16 heights.
func ModelBody(parent chain.Hash, token uint64, payload byte) chain.Hash {
	const digits = "0123456789abcdefghijklmnopqrstuvwxyz"
	at := len(bytes.TrimRight(parent[:], "\x00"))
	if at+2 > len(parent) {
		panic(fmt.Sprintf("host: ModelBody: parent %v is no model body below height %d", parent, len(parent)/2))
	}
	parent[at], parent[at+1] = digits[token%uint64(len(digits))], payload
	return parent
}
