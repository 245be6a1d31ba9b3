package simtest

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/record"
)

// Bounds for the report of a network.
const (
	listedMax  = 15 // lines of each list
	repeatsMax = 2  // received messages with the same text
)

// evidence returns what a report shows of a failed run. That is its last steps, except for a long
// run of simulated machines, whose last steps are those of timers and queues.
func evidence(r *sim.Report) string {
	_, deadlock := errors.AsType[*sim.DeadlockError](r.Err)
	onMachine := func(t record.Task) bool { return t.Machine != "" }
	if deadlock || len(r.Trace) <= linesMax || r.Record == nil || !slices.ContainsFunc(r.Record.Tasks, onMachine) {
		return lines(r.Trace) + origins(r)
	}
	received, unreceived := messages(r.Record)
	return fmt.Sprintf("  (%d steps; the replay command prints the last ones)", len(r.Trace)) +
		listLast("notes of the nodes", notes(r.Record)) +
		listLast("messages received, with few repeats", received) +
		listLast("messages never received", unreceived)
}

// messages describes the messages of a run. Of those received, it keeps only the last few with each
// text, so that heartbeats do not hide the rest.
func messages(run *record.Run) (received, unreceived []string) {
	repeats := map[string]int{}
	for _, m := range slices.Backward(run.Messages) {
		line := fmt.Sprintf("%v %s -> %s: %s", run.Steps[m.Sent].At, m.From, m.To, m.Text)
		if m.Got < 0 {
			unreceived = append(unreceived, line)
		} else if repeats[m.Text] < repeatsMax {
			repeats[m.Text]++
			received = append(received, line)
		}
	}
	slices.Reverse(received)
	slices.Reverse(unreceived)
	return received, unreceived
}

// notes returns the notes of the machines, without the routine ones of simulated disks and networks.
func notes(run *record.Run) (all []string) {
	routine := regexp.MustCompile(`^(chooses sim\w+\.|connects to \S+$|(opens|accepts) \S*/\S+ (to|from) )`)
	for _, s := range run.Steps {
		machine := run.Tasks[s.Task].Machine
		for _, note := range s.Notes {
			if machine != "" && !routine.MatchString(note) {
				all = append(all, fmt.Sprintf("%v %s: %s", s.At, machine, note))
			}
		}
	}
	return all
}

func listLast(title string, all []string) string {
	if len(all) == 0 {
		return "\n" + title + ": none"
	}
	last := all[max(0, len(all)-listedMax):]
	return fmt.Sprintf("\n%s (the last %d of %d):\n  %s", title, len(last), len(all), strings.Join(last, "\n  "))
}
