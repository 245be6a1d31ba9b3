package service

import (
	"slices"
	"time"
)

// resolutionsMax is how often in a minute the problem of one topic is reported as resolved.
const resolutionsMax = 5

// fact is an event that holds at present.
type fact struct {
	ChangeEvent
	topic string // of a problem that a peer can begin, end or reword at will; otherwise empty
}

// reportedFacts remembers what the events so far have said. The zero value is ready.
//
// It bounds the events of a topic by putting off their resolution. No problem goes unreported that way,
// since the topic's last event says that it has one.
type reportedFacts struct {
	standing    []fact
	minuteEnds  time.Duration  // by the monotonic clock
	resolutions map[string]int // of each topic in that minute
}

// update returns the events that lead to the current facts.
func (r *reportedFacts) update(current []fact, now time.Duration) (events []ChangeEvent) {
	if r.resolutions == nil || now >= r.minuteEnds { // the clock may begin below zero, as under testing/synctest
		r.minuteEnds = now + time.Minute
		r.resolutions = map[string]int{}
	}
	var overdue []fact
	for _, f := range r.standing {
		switch {
		case !f.Warning || slices.Contains(current, f):
		case f.topic != "" && r.resolutions[f.topic] == resolutionsMax:
			overdue = append(overdue, f)
		default:
			r.resolutions[f.topic]++
			events = append(events, ChangeEvent{f.Group, "resolved", f.Detail, false})
		}
	}
	next := slices.Clone(overdue)
	for _, f := range current {
		if slices.ContainsFunc(overdue, func(old fact) bool { return old.topic == f.topic }) {
			continue
		}
		if !slices.Contains(r.standing, f) {
			events = append(events, f.ChangeEvent)
		}
		next = append(next, f)
	}
	r.standing = next
	return events
}
