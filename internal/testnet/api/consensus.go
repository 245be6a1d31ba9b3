package api

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/health"
)

// Consensus is the body of /consensus. Validators of the genesis are named node0, node1 and so on,
// later ones by the start of their key. A protocol without votes has no round, leader or quorum.
type Consensus struct {
	Protocol    string   `json:"protocol"`
	Epoch       uint64   `json:"epoch"`
	Height      uint64   `json:"height"` // of the last block
	Round       uint64   `json:"round"`  // or term
	Leader      string   `json:"leader"`
	Voting      bool     `json:"voting"` // this node is a validator
	Quorum      uint64   `json:"quorum"` // as a weight
	Members     []Member `json:"members"`
	Missing     []string `json:"missing"`     // members whose vote the node waits for
	Explanation string   `json:"explanation"` // what the node waits for
	Stalled     bool     `json:"stalled"`

	Self        string `json:"self,omitempty"` // the name of this node's key
	StartHeight uint64 `json:"start_height"`   // from which Status.Forged counts

	Participation []health.Validator `json:"participation,omitempty"`
	SpareWeight   *uint64            `json:"spare_weight,omitempty"` // that may still fail; nil if it is unknown
}

// Member is a validator.
type Member struct {
	Name   string   `json:"name"`
	Key    string   `json:"key"`
	Weight uint64   `json:"weight"`
	Votes  []string `json:"votes"` // in this round
}

// Seats is the body of /validators.
type Seats struct {
	Current
	Upcoming      []Validator `json:"upcoming,omitempty"`       // the set once all changes so far are in effect
	UpcomingEpoch uint64      `json:"upcoming_epoch,omitempty"` // the first with that set, if it differs from this one
	Former        []Validator `json:"former,omitempty"`         // validators of the genesis that have no seat now
}

// Current lets Seats embed Validators under another name. Its own would hide the list from the OpenAPI description.
type Current = Validators

// Validators is the set that is in effect.
type Validators struct {
	Epoch      uint64      `json:"epoch"`
	Hash       chain.Hash  `json:"hash"` // of the set
	Validators []Validator `json:"validators"`
}

// Validator is a key with stake.
type Validator struct {
	Name    string `json:"name"`
	Key     string `json:"key"`
	Address string `json:"address"`
	Weight  uint64 `json:"weight"`
}

// Proof is the body of /proof: the ledger's proof of an account in the state after a block.
type Proof struct {
	Height uint64     `json:"height"`
	Root   chain.Hash `json:"root"`
	Proof  []byte     `json:"proof"`
}
