package story

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/sim/record"
)

// These messages say nothing.
const (
	farewell = "Done"              // ends most sessions
	greeting = "Ready for calls (" // begins the stream of a request.Endpoint
)

// account is what a record says about the nodes.
type account struct {
	events   []event  // up to the failure
	findings []string // of the checks of histories
	clocks   []string // that were wrong from the start
}

// reader turns a record into an account. Work for an operation or a request passes to the tasks
// that it starts, to those that read its messages, and to the writers that carry its calls.
type reader struct {
	account
	run     *record.Run
	works   map[int]string    // by task
	callers map[int]bool      // the tasks that are in an operation or a request, and so keep their work
	users   map[int]string    // by the Var of a disk, the machine that wrote it last
	calls   map[int]string    // by the Var of a message of a request.Endpoint, its work
	clients map[string]string // by work, where it runs
	failed  bool              // later events are no cause of the failure
	ended   time.Duration     // when a campaign stopped its nodes

	routine, operation, request *regexp.Regexp
}

func read(run *record.Run) account {
	r := &reader{
		run: run, ended: never,
		works: map[int]string{}, callers: map[int]bool{}, users: map[int]string{}, clients: map[string]string{},
		calls:     map[int]string{},
		routine:   regexp.MustCompile(`^(chooses sim\w+\.|(connects to|crashes|pauses|resumes) \S+$|(opens|accepts) \S*/\S+ (to|from) |waits for its machine)`),
		operation: regexp.MustCompile(`^` + show.Operation + `(\d+) (?:of client -?\d+ )?((asks|gets) .*)`),
		request:   regexp.MustCompile(`^` + show.Request + `(\d+) (?:for (\S+) begins|returns)$`),
	}
	sent, got := map[int][]int{}, map[int][]int{}
	for i, m := range run.Messages {
		sent[m.Sent] = append(sent[m.Sent], i)
		got[m.Got] = append(got[m.Got], i)
	}
	faults, sentFor := faultsByStep(run), map[int]string{}
	for i, s := range run.Steps {
		for _, m := range got[i] {
			if !r.callers[s.Task] {
				r.works[s.Task] = sentFor[m]
			}
		}
		r.followCalls(s)
		for _, e := range faults[i] {
			if s.At != r.ended {
				r.add(s, e)
			}
		}
		diskUser := r.diskUser(s)
		for _, text := range s.Notes {
			r.note(s, text, diskUser)
		}
		for _, m := range sent[i] {
			sentFor[m] = r.works[s.Task]
			r.message(s, run.Messages[m])
		}
		for _, t := range s.Starts {
			r.works[t] = r.works[s.Task]
		}
	}
	return r.account
}

// followCalls passes work from the task that queues a question or an answer to the one that takes it from the queue.
func (r *reader) followCalls(s record.Step) {
	for _, v := range s.Writes {
		if r.run.Vars[v] != "request.call" {
			continue
		}
		if work, queued := r.calls[v]; queued {
			r.works[s.Task] = work
		}
		r.calls[v] = r.works[s.Task]
	}
}

func (r *reader) add(s record.Step, e event) {
	if r.failed {
		return
	}
	e.at = s.At
	if e.kind != fault {
		e.work = r.works[s.Task]
	}
	r.events = append(r.events, e)
}

func (r *reader) message(s record.Step, m record.Message) {
	if cmp.Or(m.Detail, m.Text) == farewell || strings.HasPrefix(m.Detail, greeting) {
		return
	}
	e := event{from: []string{m.From}, to: []string{m.To}, read: []time.Duration{never}, text: cmp.Or(m.Detail, m.Text)}
	if m.Got >= 0 {
		e.read[0] = r.run.Steps[m.Got].At
	}
	r.add(s, e)
}

// diskUser returns the machine whose disk a step has changed, if any. A fault is a step of no machine.
func (r *reader) diskUser(s record.Step) string {
	i := slices.IndexFunc(s.Writes, func(v int) bool { return r.run.Vars[v] == "disk" })
	if i < 0 {
		return ""
	}
	disk := s.Writes[i]
	r.users[disk] = cmp.Or(r.run.Tasks[s.Task].Machine, r.users[disk])
	return r.users[disk]
}

func (r *reader) note(s record.Step, text, diskUser string) {
	machine := r.run.Tasks[s.Task].Machine
	switch {
	case text == show.Failed:
		r.failed = true
	case text == show.Ended:
		r.ended = s.At
	case strings.HasPrefix(text, show.Finding):
		r.findings = append(r.findings, strings.TrimPrefix(text, show.Finding))
	case strings.HasPrefix(text, show.Disk):
		r.add(s, event{kind: fault, from: []string{cmp.Or(diskUser, "a node")}, text: text})
	case strings.HasPrefix(text, show.Clock):
		r.clock(s, strings.TrimPrefix(text, show.Clock))
	case strings.HasPrefix(text, show.Lose):
		from, to, _ := strings.Cut(strings.TrimPrefix(text, show.Lose), " to ")
		r.add(s, event{kind: fault, from: []string{from}, to: []string{to}, text: losesNext})
	case r.operation.MatchString(text):
		r.operationNote(s, r.operation.FindStringSubmatch(text))
	case r.request.MatchString(text):
		r.requestNote(s, r.request.FindStringSubmatch(text))
	case machine != "" && !r.routine.MatchString(text):
		r.add(s, event{kind: local, from: []string{machine}, text: text})
	}
}

func (r *reader) clock(s record.Step, text string) {
	machine, how, _ := strings.Cut(text, ": ")
	if s.At == 0 {
		r.clocks = append(r.clocks, show.Clock+machine+" "+how)
		return
	}
	r.add(s, event{kind: fault, from: []string{machine}, text: "the clock " + how})
}

// operationNote lets an operation that is part of a request take that request's place.
func (r *reader) operationNote(s record.Step, match []string) {
	work, text, asks := "#"+match[1], match[2], match[3] == "asks"
	if asks {
		r.clients[work] = cmp.Or(r.run.Tasks[s.Task].Machine, r.clients[r.works[s.Task]], "client")
	}
	r.works[s.Task], r.callers[s.Task] = work, asks
	r.add(s, event{kind: operation, from: []string{r.clients[work]}, text: text})
	if !asks {
		delete(r.works, s.Task)
	}
}

func (r *reader) requestNote(s record.Step, match []string) {
	number, node, work := match[1], match[2], "r"+match[1]
	begins, text := node != "", show.Request+number+" returns"
	if begins {
		text = show.Request + number + " begins"
		r.clients[work] = cmp.Or(r.run.Tasks[s.Task].Machine, "client of "+node)
	}
	r.works[s.Task], r.callers[s.Task] = work, begins
	r.add(s, event{kind: request, from: []string{r.clients[work]}, text: text})
}
