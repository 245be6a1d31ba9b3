package simtest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/record"
)

// listedMax bounds each list in the report of a network.
const listedMax = 15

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
		listLast("messages received", received) +
		listLast("messages never received", unreceived)
}

func messages(run *record.Run) (received, unreceived []string) {
	for _, m := range run.Messages {
		line := fmt.Sprintf("%v %s -> %s: %s", run.Steps[m.Sent].At, m.From, m.To, m.Text)
		if m.Got < 0 {
			unreceived = append(unreceived, line)
		} else {
			received = append(received, line)
		}
	}
	return received, unreceived
}

func notes(run *record.Run) (all []string) {
	for _, s := range run.Steps {
		if machine := run.Tasks[s.Task].Machine; machine != "" && len(s.Notes) > 0 {
			all = append(all, fmt.Sprintf("%v %s: %s", s.At, machine, strings.Join(s.Notes, ", ")))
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
