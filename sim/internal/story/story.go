package story

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/sim/record"
)

// Tell returns the story of a run that has failed with err. It begins with a line feed, or is "" if the run
// has no events. focused reports whether it follows the operations of a history, or a word of the error.
func Tell(run *record.Run, err error) (text string, focused bool) {
	a := read(run)
	all := merged(withoutRepeats(a.events))
	if len(a.findings) > 0 {
		text = "\n" + show.Finding + strings.Join(a.findings, "\n  ")
	}
	works := named(a.findings)
	if len(works) > 0 {
		return text + list(run, a, "what happened for these operations, and parts of others", ofOperations(all, works)), true
	}
	firstLine, _, _ := strings.Cut(fmt.Sprint(err), "\n")   // a campaign's plan follows
	firstLine, _, _ = strings.Cut(firstLine, "; waiting: ") // and so do the tasks, after a violated property
	words := subjects(firstLine, all)
	title := "faults, and the last events"
	if len(words) > 0 {
		title = "faults, what mentions " + strings.Join(words, " or ") + " as the error does, and the last events"
	}
	return text + list(run, a, title, ofSubjects(all, words)), len(words) > 0
}

// named returns the works of the operations that findings list.
func named(findings []string) (works []string) {
	number := regexp.MustCompile(show.Operation + `(\d+) of client`)
	for _, f := range findings {
		if match := number.FindStringSubmatch(f); match != nil {
			works = append(works, "#"+match[1])
		}
	}
	return works
}

func list(run *record.Run, a account, title string, events []event) string {
	if len(events) == 0 {
		return ""
	}
	var legend []string
	if slices.ContainsFunc(events, func(e event) bool { return strings.HasPrefix(e.work, "#") }) {
		legend = append(legend, "#N is for operation N")
	}
	if slices.ContainsFunc(events, func(e event) bool { return e.kind != request && strings.HasPrefix(e.work, "r") }) {
		legend = append(legend, "rN is for request N")
	}
	legend = append(legend, "a node's calls to itself are no messages")
	return nodes(run, a.clocks) + "\n" + title + " (" + strings.Join(legend, "; ") + "):" + format(events)
}

// nodes lists the machines, since the size of a quorum depends on their number, and their wrong clocks.
func nodes(run *record.Run, clocks []string) string {
	machines := map[string]bool{}
	for _, t := range run.Tasks {
		if t.Machine != "" {
			machines[t.Machine] = true
		}
	}
	if len(machines) == 0 {
		return ""
	}
	lines := append([]string{"\nnodes: " + strings.Join(slices.Sorted(maps.Keys(machines)), ", ")}, clocks...)
	return strings.Join(lines, "\n  ")
}

// Notes returns what the protocol has noted on the machines, with the time and the machine of each note.
func Notes(run *record.Run) (lines []string) {
	for _, e := range read(run).events {
		if e.kind == local && !strings.HasPrefix(e.text, show.Write) {
			lines = append(lines, e.line(0))
		}
	}
	return lines
}

// Unread returns the messages that nobody has read, with the time and the nodes of each.
func Unread(run *record.Run) (lines []string) {
	for _, e := range read(run).events {
		if e.kind == message && e.read[0] == never {
			lines = append(lines, fmt.Sprintf("%v %s -> %s: %s", e.at, e.from[0], e.to[0], oneLine(e.text)))
		}
	}
	return lines
}
