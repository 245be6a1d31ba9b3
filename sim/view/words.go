package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/sim/record"
)

// words say in plain text what a step did. Contexts, Vars without labels and those of the simulated net are left out: [record.Run.Did] has them.
type words struct {
	*record.Run
	sent, got map[int][]int // messages by step
	last      map[int]int   // of each task, the step before the one that is told
	woken     map[int]bool  // tasks, since their last step
}

func newWords(r *record.Run) *words {
	w := &words{Run: r, sent: map[int][]int{}, got: map[int][]int{}, last: map[int]int{}, woken: map[int]bool{}}
	for i, m := range r.Messages {
		w.sent[m.Sent] = append(w.sent[m.Sent], i)
		if m.Got >= 0 {
			w.got[m.Got] = append(w.got[m.Got], i)
		}
	}
	return w
}

// tell is what step i did. It must be asked for all steps in order.
func (w *words) tell(i int) string {
	s := &w.Steps[i]
	var said []string
	say := func(verb string, names []string) {
		if len(names) > 0 {
			said = append(said, verb+" "+strings.Join(names, ", "))
		}
	}
	for _, m := range w.got[i] {
		said = append(said, w.message("receives", w.Messages[m], " from ", w.Messages[m].From))
	}
	changed := w.labels(s.Writes)
	seen := slices.DeleteFunc(w.labels(s.Reads), func(l string) bool { return slices.Contains(changed, l) })
	switch {
	case s.Waits && len(seen) == 0 && w.listens(s):
		said = append(said, "waits for a message")
	case s.Waits:
		say("waits for", seen)
	default:
		say("reads", seen)
	}
	say("changes", changed)
	for _, m := range w.sent[i] {
		text := w.message("sends", w.Messages[m], " to ", w.Messages[m].To)
		if lost := w.Messages[m].Lost; lost != "" {
			text += " (" + lost + ")"
		}
		said = append(said, text)
	}
	said = append(said, s.Notes...)
	say("starts", w.names(s.Starts))
	say("waits for the end of", w.names(s.Awaits))
	say("has seen the end of", w.names(s.Joins))
	say("wakes", w.names(s.Wakes))
	if len(said) == 0 {
		said = append(said, w.quiet(i))
	}
	w.last[s.Task], w.woken[s.Task] = i, false
	for _, t := range s.Wakes {
		w.woken[t] = true
	}
	return strings.Join(said, " · ")
}

// quiet is what a step did that has touched nothing with a name.
func (w *words) quiet(i int) string {
	s := &w.Steps[i]
	before, ok := w.last[s.Task]
	switch {
	case s.Waits:
		return "waits"
	case ok && w.Steps[before].Waits && !w.woken[s.Task] && w.Steps[before].At < s.At:
		return fmt.Sprintf("has waited %v", s.At-w.Steps[before].At)
	}
	return "goes on"
}

func (w *words) message(verb string, m record.Message, toward, node string) string {
	text := fmt.Sprintf("%s “%s”", verb, contents(m))
	if node != "" {
		text += toward + node
	}
	return text
}

func (w *words) labels(vars []int) []string {
	var out []string
	for _, v := range vars {
		l := w.Vars[v]
		if !strings.HasPrefix(l, "ctx#") && !strings.HasPrefix(l, "var@") && !strings.HasPrefix(l, netPrefix) && !slices.Contains(out, l) {
			out = append(out, l)
		}
	}
	return out
}

const netPrefix = "simnet."

// listens reports whether the step has looked at the net.
func (w *words) listens(s *record.Step) bool {
	return slices.ContainsFunc(s.Reads, func(v int) bool { return strings.HasPrefix(w.Vars[v], netPrefix) })
}

func (w *words) names(tasks []int) []string {
	var out []string
	for _, t := range tasks {
		out = append(out, w.Tasks[t].Name)
	}
	return out
}

// contents is a message's text, with its fields if they are known.
func contents(m record.Message) string { return cmp.Or(m.Detail, m.Text) }
