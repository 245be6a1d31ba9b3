package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Segment is a number of steps that one task takes in a row.
type Segment struct {
	Path string // of the task; see Task.Path
	N    int
}

// Schedule is the recorded decisions of a run: with the seed, all that it depends on. Its text form is short enough for
// a command line.
type Schedule struct {
	Segments []Segment
	Choices  []int      // what env.Choose gave, in order, if that did not follow from the seed
	Only     []Incident // nothing else comes about; nil: whatever does
	Delay    Delay      // the zero Delay if no task is held back
}

// String is the text form: 0*3,0.1*12;1,0;0.2:1 is three steps of the first task and twelve of its first child, two
// choices, and no other incident than the first of its second child. A Delay follows as
// @path:step:timers:limit:hidden.
func (s Schedule) String() string {
	var b strings.Builder
	for i, g := range s.Segments {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, "%s*%d", g.Path, g.N)
	}
	for i, k := range s.Choices {
		b.WriteByte(";,"[min(i, 1)])
		b.WriteString(strconv.Itoa(k))
	}
	if s.Only != nil {
		b.WriteString(";;"[min(len(s.Choices), 1):] + incidentsText(s.Only))
	}
	if d := s.Delay; d != (Delay{}) {
		fmt.Fprintf(&b, "@%s:%d:%d:%v:%t", d.Path, d.Step, d.Timers, d.Limit, d.Hidden)
	}
	return b.String()
}

// ParseSchedule reads the text form.
func ParseSchedule(text string) (s Schedule, err error) {
	text, delay, delayed := strings.Cut(text, "@")
	segments, rest, _ := strings.Cut(text, ";")
	choices, only, some := strings.Cut(rest, ";")
	if segments != "" {
		s.Segments, err = parseSegments(segments)
	}
	if choices != "" && err == nil {
		s.Choices, err = parseChoices(choices)
	}
	if some && err == nil {
		s.Only, err = parseIncidents(only)
	}
	if delayed && err == nil {
		s.Delay, err = parseDelay(delay)
	}
	if err != nil {
		return Schedule{}, err
	}
	return s, nil
}

func parseSegments(text string) (segments []Segment, err error) {
	for f := range strings.SplitSeq(text, ",") {
		path, count, ok := strings.Cut(f, "*")
		n, err := strconv.Atoi(count)
		if _, good := pathID(path); !ok || err != nil || n < 1 || !good {
			return nil, fmt.Errorf("%w: segment %q", errSchedule, f)
		}
		segments = append(segments, Segment{path, n})
	}
	return segments, nil
}

func parseDelay(text string) (d Delay, err error) {
	var limit string
	_, err = fmt.Sscanf(strings.ReplaceAll(text, ":", " ")+"\n", "%s %d %d %s %t\n", &d.Path, &d.Step, &d.Timers, &limit, &d.Hidden)
	if err == nil {
		d.Limit, err = time.ParseDuration(limit)
	}
	if _, good := pathID(d.Path); err != nil || !good || d.Step < 1 || d.Timers < 1 || d.Limit < 0 {
		return Delay{}, fmt.Errorf("%w: delay %q, want path:step:timers:limit:hidden", errSchedule, text)
	}
	return d, nil
}

func parseChoices(text string) (choices []int, err error) {
	for f := range strings.SplitSeq(text, ",") {
		k, err := strconv.Atoi(f)
		if err != nil || k < 0 {
			return nil, fmt.Errorf("%w: choice %q", errSchedule, f)
		}
		choices = append(choices, k)
	}
	return choices, nil
}

// took notes one more step of t.
func (e *engine) took(t *Task) {
	if last := len(e.taken) - 1; last >= 0 && e.taken[last].t == t {
		e.taken[last].n++
		return
	}
	e.taken = append(e.taken, taken{t, 1})
}

// taken is a number of steps that t took in a row.
type taken struct {
	t *Task
	n int
}

// schedule is what was decided so far.
func (e *engine) recorded() Schedule {
	s := Schedule{Choices: e.chosen, Delay: e.delay.Delay}
	for _, x := range e.taken {
		s.Segments = append(s.Segments, Segment{x.t.Path(), x.n})
	}
	return s
}

// Replayer follows a schedule. A task that cannot run is left out, and past the end of the schedule the task that runs
// goes on, or else the oldest: so schedules can be cut and changed, and what they lead to is still one run.
type Replayer struct {
	StopAfter int // steps, if not 0: the run ends with ErrCut

	segments []Segment
	ids      []uint64
	took     []int             // steps of each segment
	only     map[incident]bool // nil: all
	choices  []int
	at, used int
	steps    int
	diverged string
	delay    Delay
}

// Replay makes a scheduler that follows s.
func Replay(s Schedule) *Replayer {
	r := &Replayer{segments: s.Segments, choices: s.Choices, delay: s.Delay, took: make([]int, len(s.Segments))}
	for _, g := range s.Segments {
		id, _ := pathID(g.Path)
		r.ids = append(r.ids, id)
	}
	if s.Only != nil {
		r.only = map[incident]bool{}
		for _, i := range s.Only {
			id, _ := pathID(i.Path)
			r.only[incident{id, i.N}] = true
		}
	}
	return r
}

func (r *Replayer) delayed() Delay { return r.delay }

// incident is the n-th of a task.
type incident struct {
	task uint64
	n    int
}

// Keeps reports whether the schedule has the n-th incident of t.
func (r *Replayer) Keeps(t *Task, n int) bool { return r.only == nil || r.only[incident{t.id, n}] }

// Followed are the segments as the run has taken them, without what could not be: they lead to the same run.
func (r *Replayer) Followed() (segments []Segment) {
	for i, g := range r.segments {
		if r.took[i] > 0 {
			segments = append(segments, Segment{g.Path, r.took[i]})
		}
	}
	return segments
}

// Pick follows the schedule.
func (r *Replayer) Pick(ready []*Task, last int) int {
	if r.StopAfter > 0 && r.steps == r.StopAfter {
		return -1
	}
	r.steps++
	for ; r.at < len(r.segments); r.at, r.used = r.at+1, 0 {
		if r.used == r.segments[r.at].N {
			continue
		}
		for i, t := range ready {
			if t.id == r.ids[r.at] {
				r.used++
				r.took[r.at]++
				return i
			}
		}
		if r.diverged == "" {
			g := r.segments[r.at]
			r.diverged = fmt.Sprintf("step %d: task %s cannot take step %d of %d of its segment", r.steps, g.Path, r.used+1, g.N)
		}
	}
	if last >= 0 {
		return last
	}
	return oldest(ready)
}

// Choose gives the recorded choices, and past their end what the seed gives.
func (r *Replayer) Choose(t *Task, label string, n int) int {
	if len(r.choices) == 0 {
		return -1
	}
	k := r.choices[0]
	r.choices = r.choices[1:]
	if k >= n && r.diverged == "" {
		r.diverged = fmt.Sprintf("step %d: choice %s of task %s is %d of only %d", r.steps, label, t.Path(), k, n)
	}
	return min(k, n-1)
}

// Diverged says where the run first did not do what was recorded; "" if it did.
func (r *Replayer) Diverged() string { return r.diverged }

func oldest(ready []*Task) int {
	best := 0
	for i, t := range ready {
		if t.Older(ready[best]) {
			best = i
		}
	}
	return best
}
