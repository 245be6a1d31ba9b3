package api

// Timeline is the body of /timeline: what one node did between its selection of the block before a
// height and that of the block at it.
type Timeline struct {
	Steps   []Step `json:"steps"`             // oldest first; empty if the height was not recorded
	Partial bool   `json:"partial,omitempty"` // recording began within this height
	Dropped int    `json:"dropped,omitempty"` // steps that are left out of the middle
}

// The kinds of [Step], with the meaning of its Name.
const (
	StepProposal = "proposal" // the protocol's name for the message
	StepVote     = "vote"     // the same
	StepRule     = "rule"     // the rule that fired
	StepTimeout  = "timeout"  // a rule that fired on an expired timer
	StepHost     = "host"     // a host.EventKind
	StepBlock    = "block"    // what became of a block
)

// Step is one event of a Timeline.
type Step struct {
	Micros int64    `json:"micros"` // Unix time, by the node's clock
	Kind   string   `json:"kind"`
	Name   string   `json:"name"`
	Member string   `json:"member,omitempty"` // the signer of a message, or the leader of a round
	Round  uint64   `json:"round,omitempty"`
	Held   []string `json:"held,omitempty"`   // the named conditions of a rule
	Detail string   `json:"detail,omitempty"` // a timer, an error or a block's hash
}

// Wait is an element of /waits: a rule that cannot fire. The likeliest cause of a stall comes first.
type Wait struct {
	Rule      string   `json:"rule"`
	Held      []string `json:"held,omitempty"` // the conditions that hold
	Condition string   `json:"condition"`      // the first that does not
}
