package trial

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// Subject is a system under test, with one consensus protocol.
type Subject struct {
	Name string // for --subject, such as "chain/raft"

	// Paths names the rare paths that runs of this subject can reach. A long campaign fails if no
	// subject has reached one of them.
	Paths []string

	// TakesTurns says that the subject shares the seeds with others of its kind, except with --subject or --long.
	TakesTurns bool

	// Run makes one run inside a simulation. It must end all its tasks, and should return a
	// [Violation] if an oracle objects.
	Run func(ctx context.Context, t *Trial) error
}

// Violation is the objection of an oracle.
type Violation struct {
	Oracle string // a shrunken run must fail by the same one
	Detail string
}

// Error returns the oracle and the detail.
func (v *Violation) Error() string { return v.Oracle + ": " + v.Detail }

// Violated returns a [Violation] with a formatted detail.
func Violated(oracle, format string, args ...any) error {
	return &Violation{oracle, fmt.Sprintf(format, args...)}
}

// Plan determines a run of a subject.
type Plan struct {
	Seed     uint64
	Episodes int
	Events   []int // the only events that take place; nil means all
}

// Trial is one run in progress.
type Trial struct {
	Plan
	subject string
	started time.Time
	log     io.Writer
	events  []int // those that have taken place
	paths   map[string]int
	next    func(context.Context, *Trial) error
}

// Rand returns a new stream of randomness that depends only on the seed, the subject and the name.
func (t *Trial) Rand(name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = io.WriteString(h, t.subject+" "+name) // a hash does not fail
	return rand.New(rand.NewPCG(t.Seed, h.Sum64()))
}

// Event returns the randomness of the event with that number, or false if the run leaves it out.
func (t *Trial) Event(number int) (*rand.Rand, bool) {
	if t.Events != nil && !slices.Contains(t.Events, number) {
		return nil, false
	}
	t.events = append(t.events, number)
	return t.Rand(fmt.Sprint("event ", number)), true
}

// Reach counts a visit to one of [Subject.Paths].
func (t *Trial) Reach(path string) { t.paths[path]++ }

// Expect adds a path to [Subject.Paths] that only a run can know of.
func (t *Trial) Expect(path string) {
	if _, known := t.paths[path]; !known {
		t.paths[path] = 0
	}
}

// Then has a second simulation follow if this one passes. It has the same seed, start and events.
func (t *Trial) Then(run func(context.Context, *Trial) error) { t.next = run }

// Logf adds a line to the history of the run. The time is that of the clock of ctx.
func (t *Trial) Logf(ctx context.Context, format string, args ...any) {
	fmt.Fprintf(t.log, "%9.3fs  %s\n", env.Since(ctx, t.started).Seconds(), fmt.Sprintf(format, args...))
}

// Result is the outcome of a run.
type Result struct {
	Err     error
	Events  []int // those that took place
	Paths   map[string]int
	Elapsed time.Duration // virtual
	Hash    uint64        // equal for equal runs
}

// timeMax ends a run that a subject's own limits have not ended.
const timeMax = 90 * 24 * time.Hour

// Try makes one run, and writes its history to log.
func (s Subject) Try(p Plan, log io.Writer) Result {
	result := Result{Paths: map[string]int{}}
	for run := s.Run; run != nil && result.Err == nil; {
		t := &Trial{Plan: p, subject: s.Name, log: log, paths: result.Paths}
		r := sim.Run(p.Seed, func(ctx context.Context) error {
			t.started = env.Now(ctx)
			return run(ctx, t)
		}, sim.TimeMax(timeMax), sim.StepsMax(10_000_000))
		result = Result{Err: r.Err, Events: t.events, Paths: t.paths, Elapsed: result.Elapsed + r.Elapsed, Hash: r.Hash}
		run = t.next
	}
	return result
}

// kindOf tells failures apart while a run shrinks.
func kindOf(err error) string {
	if v, ok := errors.AsType[*Violation](err); ok {
		return v.Oracle
	}
	return fmt.Sprintf("%T", err)
}
