package p2p

import (
	"time"

	"github.com/synodkit/synod/p2p/table"
)

// place is a state of the table as a session walks through it: its messages lead to the next place directly.
type place struct {
	table.State
	limit time.Duration // Timeout with the session's share of Spread
	steps []step
	ahead *table.MessageSpec // what the other side may have sent meanwhile
}

// step is a message that may be sent from a place.
type step struct {
	*table.MessageSpec
	tag int
	to  *place
}

// plan makes the places of a valid table; nil if the initial state is missing. share is of each Spread.
func plan(p *table.Protocol, share float64) *place {
	places := make([]place, len(p.States))
	at := func(id table.StateID) *place {
		for i := range places {
			if p.States[i].Name == id {
				return &places[i]
			}
		}
		return nil
	}
	for i := range places {
		s := &p.States[i]
		places[i] = place{State: *s, limit: s.Timeout + time.Duration(share*float64(s.Spread)), ahead: p.Ahead(s.Name)}
	}
	for i := range p.Messages {
		m := &p.Messages[i]
		for _, from := range m.From {
			at(from).steps = append(at(from).steps, step{MessageSpec: m, tag: int(m.Tag), to: at(m.To)})
		}
	}
	return at(p.Initial)
}

// find is the message with that tag, or nil.
func (p *place) find(tag int) *step {
	for i := range p.steps {
		if p.steps[i].tag == tag {
			return &p.steps[i]
		}
	}
	return nil
}
