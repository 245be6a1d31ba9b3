package view

import (
	"slices"

	"github.com/synodkit/synod/sim/record"
)

// add adds a line from one step to another, or what of it is not before the first row.
func (d *diagram) add(l line) {
	if l.B -= d.first; l.B < 0 {
		return
	}
	l.A = max(0, l.A-d.first)
	d.Lines = append(d.Lines, l)
}

// lives draws each task from its start to its end, broken where it waits, and the wake-ups and starts between tasks.
func (d *diagram) lives() {
	last, woken := map[int]int{}, map[int]int{} // steps, by task
	for i, s := range d.run.Steps {
		if from, ok := last[s.Task]; ok {
			d.add(line{Kind: d.life(from) + d.faded(from, i), A: from, B: i, X1: d.x[s.Task], X2: d.x[s.Task]})
		}
		if by, ok := woken[s.Task]; ok {
			d.add(line{Kind: "wake" + d.faded(by, i), A: by, B: i, X1: d.x[d.run.Steps[by].Task], X2: d.x[s.Task]})
			delete(woken, s.Task)
		}
		for _, t := range slices.Concat(s.Wakes, s.Starts) {
			woken[t] = i
		}
		last[s.Task] = i
	}
	for _, w := range d.run.Waiting {
		if from, ok := last[w.Task]; ok {
			kind := "waiting" + d.faded(from)
			if d.stuck[w.Task] {
				kind = "waiting stuck"
			}
			d.add(line{Kind: kind, A: from, B: d.first + len(d.Rows) - 1, X1: d.x[w.Task], X2: d.x[w.Task], Title: d.who(w.Task) + " waits until the end"})
		}
	}
}

// life is how a task's line looks after a step.
func (d *diagram) life(step int) string {
	if kindOf(&d.run.Steps[step]) == "waits" {
		return "waiting"
	}
	return "runs"
}

// faded is for a line between steps of which one did not lead to the failure.
func (d *diagram) faded(steps ...int) string {
	if d.failed && slices.ContainsFunc(steps, func(s int) bool { return !d.past[s] }) {
		return " faded"
	}
	return ""
}

// messages draws those that were read from sender to reader, and others part of the way.
func (d *diagram) messages() {
	for _, m := range d.run.Messages {
		from := d.run.Steps[m.Sent].Task
		l := line{Kind: "message", A: m.Sent, B: m.Got, X1: d.x[from], Title: contents(m)}
		if m.Got >= 0 {
			l.X2 = d.x[d.run.Steps[m.Got].Task]
			l.Kind += d.faded(m.Sent, m.Got)
			d.add(l)
			continue
		}
		l.Kind, l.Title = "unread"+d.faded(m.Sent), contents(m)+": nobody has read it"
		if m.Lost != "" {
			l.Kind, l.Title = "lost"+d.faded(m.Sent), contents(m)+": "+m.Lost
		}
		l.B = min(m.Sent+1, len(d.run.Steps)-1)
		l.X2 = d.before(l.X1, m)
		d.add(l)
	}
}

// before is the near side of the column that a message did not get to, if it is known which that is.
func (d *diagram) before(from int, m record.Message) int {
	c, ok := d.at.nodes[m.To]
	switch {
	case !ok || m.To == "":
		return from + 2*laneWidth
	case d.left[c] > from:
		return d.left[c]
	}
	return d.left[c] + d.Heads[c].Width
}

// faults draws bands over the columns of their nodes, or over all.
func (d *diagram) faults() {
	for _, f := range d.run.Faults {
		a, b := max(0, f.From-d.first), f.To-d.first
		if b <= 0 {
			continue
		}
		kind := "parted"
		if f.What == "down" {
			kind = "down"
		}
		known := false
		for _, n := range f.Nodes {
			c, ok := d.at.nodes[n]
			if !ok {
				continue
			}
			known = true
			d.Bands = append(d.Bands, band{d.left[c], d.Heads[c].Width, a, b, kind, f.What, clip(f.What, d.Heads[c].Width)})
		}
		if !known {
			d.Bands = append(d.Bands, band{gutter, d.TextX - gutter - 14, a, b, kind, f.What, f.What})
		}
	}
}
