package spec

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
