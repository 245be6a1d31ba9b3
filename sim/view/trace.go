package view

import (
	"encoding/json"
	"fmt"
	"io"
)

// event is one of the Trace Event Format, which Perfetto and chrome://tracing read.
type event struct {
	Name  string            `json:"name"`
	Kind  string            `json:"cat,omitempty"`
	Phase string            `json:"ph"`
	At    float64           `json:"ts"` // µs
	For   float64           `json:"dur,omitempty"`
	Node  int               `json:"pid"`
	Task  int               `json:"tid"`
	ID    int               `json:"id,omitempty"`
	Bind  string            `json:"bp,omitempty"`
	Args  map[string]string `json:"args,omitempty"`
}

// Trace writes the run for Perfetto: a process for each node, a thread for each task, a slice for each step, flows for messages. Steps take no virtual time, so each
// is drawn one microsecond long, after the one before.
func (p Page) Trace(to io.Writer) error {
	if err := p.check(); err != nil {
		return err
	}
	run := p.Run.Record
	l := arrange(run)
	var all []event
	for c, column := range l.columns {
		all = append(all, event{Name: "process_name", Phase: "M", Node: c + 1, Args: map[string]string{"name": column.name}})
	}
	for t, task := range run.Tasks {
		all = append(all, event{Name: "thread_name", Phase: "M", Node: l.of[t] + 1, Task: t + 1, Args: map[string]string{"name": task.Name}})
	}
	words := newWords(run)
	at := make([]float64, len(run.Steps))
	for i, s := range run.Steps {
		at[i] = float64(s.At.Nanoseconds()) / 1e3
		if i > 0 {
			at[i] = max(at[i], at[i-1]+1)
		}
		all = append(all, event{
			Name: words.tell(i), Phase: "X", At: at[i], For: 1, Node: l.of[s.Task] + 1, Task: s.Task + 1,
			Args: map[string]string{"step": fmt.Sprint(i + 1), "time": s.At.String(), "did": run.Did(i)},
		})
	}
	for i, m := range run.Messages {
		if m.Got < 0 {
			continue
		}
		from, to := run.Steps[m.Sent].Task, run.Steps[m.Got].Task
		all = append(all,
			event{Name: contents(m), Kind: "message", Phase: "s", At: at[m.Sent], Node: l.of[from] + 1, Task: from + 1, ID: i + 1},
			event{Name: contents(m), Kind: "message", Phase: "f", At: at[m.Got], Node: l.of[to] + 1, Task: to + 1, ID: i + 1, Bind: "e"})
	}
	return json.NewEncoder(to).Encode(map[string]any{"traceEvents": all, "displayTimeUnit": "ms"})
}
