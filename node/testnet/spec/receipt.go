package spec

import "github.com/synodkit/synod/chain"

// Receipt is the result of a transaction in a block.
type Receipt struct {
	Failure string  `json:"failure,omitempty"` // the kind of failure; empty after success
	Reason  string  `json:"reason,omitempty"`  // explains a failure
	Events  []Event `json:"events,omitempty"`
}

// Event is something that a transaction reports to clients.
type Event struct {
	Kind   string   `json:"kind"`
	Values []string `json:"values,omitempty"`
}

// Results is what happened in a block.
type Results struct {
	Events       []Event // of the block itself
	Transactions []chain.Hash
	Receipts     []Receipt // one for each transaction, in the block's order
}

// Simulation is the result of a dry run.
type Simulation struct {
	Receipt Receipt
	Work    int64 // of the execution, in the ledger's units
	Space   int   // the transaction's share of a block

	// Provisional says that the outcome may well differ in the next block, so that a wallet sends despite a failure.
	Provisional bool
}
