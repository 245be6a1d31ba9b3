package story

import (
	"slices"
	"strings"
	"time"
	"unicode"
)

// How many lines each reason may add to a story.
const (
	focusMax     = 54 // the events of the operations, or those that mention a subject
	faultsMax    = 24
	lossesMax    = 3  // crashes, restarts and lost messages whose surroundings are shown
	aroundMax    = 4  // before one of those, and after it
	besideMax    = 20 // the last events, beside a focus
	unfocusedMax = 48 // the same, without one
	workMax      = 12 // events of the same work that come with one of the last
	shapeMax     = 4  // of the last events, those that differ only in their numbers
)

// choice marks the events of a story.
type choice struct {
	all    []event
	chosen []bool
}

func newChoice(all []event) *choice { return &choice{all, make([]bool, len(all))} }

// ofOperations chooses the events of some operations, up to the last of them. What a node's own loop does
// for an operation belongs to no work, so it adds what mentions their values, or happens while one is open.
func ofOperations(all []event, works []string) []event {
	named := func(e event) bool { return slices.Contains(works, e.work) }
	all = slices.DeleteFunc(all, func(e event) bool { return e.kind == request })
	for len(all) > 0 && !named(all[len(all)-1]) {
		all = all[:len(all)-1]
	}
	var values []string
	spans := map[string][2]time.Duration{} // by work, from its call to its answer
	for _, e := range all {
		if e.kind != operation || !named(e) {
			continue
		}
		values = append(values, e.text)
		span, called := spans[e.work]
		if !called {
			span[0] = e.at
		}
		spans[e.work] = [2]time.Duration{span[0], e.at}
	}
	meanwhile := func(e event) bool {
		return slices.ContainsFunc(works, func(w string) bool { return spans[w][0] <= e.at && e.at <= spans[w][1] })
	}
	unowned := func(e event) bool { return e.work == "" && e.kind != fault }
	rare := subjects(strings.Join(values, " "), all)
	c := newChoice(all)
	room := focusMax - c.focus(focusMax, named)
	room -= c.focus(room/2, func(e event) bool { return e.mentions(rare) && (unowned(e) || e.kind != message) })
	c.focus(room, func(e event) bool { return unowned(e) && meanwhile(e) })
	c.faults()
	c.last(besideMax, unowned)
	return c.lines()
}

// ofSubjects chooses the events that mention a subject, with the rest of the work that they belong to.
// Without subjects it chooses more of the last events.
func ofSubjects(all []event, subjects []string) []event {
	if slices.ContainsFunc(all, func(e event) bool { return e.kind == operation }) {
		all = slices.DeleteFunc(all, func(e event) bool { return e.kind == request }) // the operations say more
	}
	works := map[string]bool{}
	for _, e := range all {
		if e.work != "" && e.mentions(subjects) {
			works[e.work] = true
		}
	}
	c := newChoice(all)
	room := focusMax - c.focus(focusMax, func(e event) bool { return e.mentions(subjects) })
	c.focus(room, func(e event) bool { return works[e.work] })
	c.faults()
	limit := unfocusedMax
	if slices.ContainsFunc(subjects, func(s string) bool { return len(s) > 1 }) { // a single digit may match by chance
		limit = besideMax
	}
	c.last(limit, func(event) bool { return true })
	return c.lines()
}

// focus chooses up to limit further events that match, and returns how many. Of too many it takes
// the first third, where a value has its origin, and the last ones.
func (c *choice) focus(limit int, matches func(event) bool) int {
	var places []int
	for i, e := range c.all {
		if !c.chosen[i] && matches(e) {
			places = append(places, i)
		}
	}
	if len(places) > limit {
		places = slices.Delete(places, limit/3, len(places)-(limit-limit/3))
	}
	for _, i := range places {
		c.chosen[i] = true
	}
	return len(places)
}

// faults chooses the last faults. Shrinking has left only those that the failure needs, so what a node did
// just before and after it lost its memory or a message is likely to matter.
func (c *choice) faults() {
	faults, losses := 0, 0
	for i, e := range slices.Backward(c.all) {
		if e.kind != fault || faults == faultsMax {
			continue
		}
		c.chosen[i] = true
		faults++
		if losses < lossesMax && e.text == crashes {
			losses++
			c.around(i, -1)
		}
		if losses < lossesMax && (e.restart || e.text == losesNext) {
			c.around(i, +1)
		}
	}
}

// around chooses the nearest events of the nodes of a fault, in one direction.
func (c *choice) around(place, step int) {
	left := aroundMax
	for i := place + step; i >= 0 && i < len(c.all) && left > 0; i += step {
		e := c.all[i]
		if e.kind != fault && e.involves(c.all[place].from) {
			c.chosen[i] = true
			left--
		}
	}
}

// last chooses up to limit of the last events that match. It takes few of one shape, so that it reaches
// past a steady workload to the rare events, such as an election.
func (c *choice) last(limit int, matches func(event) bool) {
	shapes := map[string]int{}
	for i, e := range slices.Backward(c.all) {
		if limit <= 0 {
			return
		}
		if e.kind == fault || !matches(e) {
			continue
		}
		shape := e.shape()
		shapes[shape]++
		if !c.chosen[i] && shapes[shape] <= shapeMax {
			limit -= c.withWork(i, limit)
		}
	}
}

// withWork chooses an event with up to limit others of its work, the earlier ones first, so that no answer lacks
// its question and no question seems unanswered. It returns how many it has chosen.
func (c *choice) withWork(place, limit int) (added int) {
	c.chosen[place] = true
	work := c.all[place].work
	for _, step := range []int{-1, +1} {
		for i := place + step; i >= 0 && i < len(c.all) && work != "" && added < min(limit, workMax); i += step {
			if !c.chosen[i] && c.all[i].work == work {
				c.chosen[i] = true
				added++
			}
		}
	}
	return added + 1
}

// shape is an event's sender and text, without the numbers in that text.
func (e event) shape() string {
	text := strings.Join(strings.FieldsFunc(e.text, unicode.IsDigit), "")
	if e.kind == request {
		return text
	}
	return e.from[0] + text
}

// lines returns the chosen events, with the beginnings and returns of their requests.
func (c *choice) lines() (lines []event) {
	works := map[string]bool{}
	for i, e := range c.all {
		works[e.work] = works[e.work] || c.chosen[i]
	}
	omitted := 0
	for i, e := range c.all {
		framing := (e.kind == request || e.kind == operation) && works[e.work]
		if !c.chosen[i] && !framing {
			omitted++
			continue
		}
		e.omitted, omitted = omitted, 0
		lines = append(lines, e)
	}
	return lines
}
