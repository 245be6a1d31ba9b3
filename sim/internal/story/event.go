package story

import (
	"slices"
	"time"
)

type kind int

const (
	message   kind = iota
	local          // a write, or a note of the protocol
	operation      // of a history: its call or its answer
	request        // of a campaign: its beginning or its return
	fault
)

// never is when a message was read that nobody has read.
const never time.Duration = -1

// event is one line of a story.
type event struct {
	kind     kind
	at       time.Duration
	from, to []string        // nodes; to is nil unless the event is a message or a fault of a link
	read     []time.Duration // for each message of the line
	text     string
	work     string // for which this was done: "#7" is an operation, "r7" a request, and "" unknown
	repeated bool   // earlier events that are equal to it were dropped
	restart  bool   // a node begins another incarnation
	omitted  int    // events between the previous line and this one
}

// involves reports whether one of the nodes takes part in e.
func (e event) involves(nodes []string) bool {
	return slices.ContainsFunc(nodes, func(n string) bool { return slices.Contains(e.from, n) || slices.Contains(e.to, n) })
}
