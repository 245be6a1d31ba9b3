package trial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// Errors of a campaign.
var (
	ErrFailed    = errors.New("runs have failed")
	ErrUnreached = errors.New("paths were never reached")
)

// Campaign is many runs of several subjects.
type Campaign struct {
	Subjects      []Subject
	First, Seeds  uint64        // the seeds are First to First+Seeds-1
	Shard, Shards uint64        // only seeds that are Shard modulo Shards run
	Episodes      int           // of each run
	For           time.Duration // no run starts after this time; 0 is no limit
	SlowAfter     time.Duration // a run that takes longer is named, since it may never end
	Parallel      int
	ShrinkRuns    int    // spent on each failure
	Stop          bool   // no run starts after a failure
	AllPaths      bool   // fail if a path is never reached
	Turns         bool   // heed Subject.TakesTurns
	Program       string // the start of a command that replays a run

	mu      sync.Mutex
	out     io.Writer
	tallies map[string]*tally // by subject
	paths   map[string]int
	total   tally
	noted   time.Time // when the progress was last printed
}

type tally struct {
	passed, failed int
	elapsed        time.Duration
}

// Run makes the runs, and writes each failure and a summary to out. All subjects get one seed
// before any gets the next.
func (c *Campaign) Run(ctx context.Context, out io.Writer) error {
	c.out, c.tallies, c.paths = out, map[string]*tally{}, map[string]int{}
	c.noted = env.Now(ctx)
	for _, s := range c.Subjects {
		c.tallies[s.Name] = new(tally)
		for _, path := range s.Paths {
			c.paths[path] = 0
		}
	}
	next, stop := iter.Pull2(c.runs(ctx))
	defer stop()
	err := registry.Run(ctx, func(_ context.Context, scope *registry.Scope) error {
		for range c.Parallel {
			scope.Go("worker", func(ctx context.Context) error {
				for {
					c.mu.Lock()
					s, seed, ok := next()
					c.mu.Unlock()
					if !ok {
						return nil
					}
					c.run(ctx, s, seed)
				}
			})
		}
		return nil
	})
	return errors.Join(c.summarize(ctx), err)
}

func (c *Campaign) runs(ctx context.Context) iter.Seq2[Subject, uint64] {
	started := env.Now(ctx)
	return func(yield func(Subject, uint64) bool) {
		for seed := c.First; seed-c.First < c.Seeds; seed++ {
			if seed%c.Shards != c.Shard {
				continue
			}
			for _, s := range c.subjectsOf(seed) {
				if ctx.Err() != nil || c.Stop && c.total.failed > 0 || c.For > 0 && env.Since(ctx, started) >= c.For || !yield(s, seed) {
					return
				}
			}
		}
	}
}

// turnsPerSeed is how many of the subjects that take turns get each seed.
const turnsPerSeed = 3

// subjectsOf returns the subjects that run a seed.
func (c *Campaign) subjectsOf(seed uint64) (subjects []Subject) {
	var waiting []Subject
	for _, s := range c.Subjects {
		if c.Turns && s.TakesTurns {
			waiting = append(waiting, s)
		} else {
			subjects = append(subjects, s)
		}
	}
	order := rand.New(rand.NewPCG(seed, 0)).Perm(len(waiting))
	for _, i := range order[:min(len(order), turnsPerSeed)] {
		subjects = append(subjects, waiting[i])
	}
	return subjects
}

func (c *Campaign) run(ctx context.Context, s Subject, seed uint64) {
	first := c.watch(ctx, s, Plan{Seed: seed, Episodes: c.Episodes})
	shrunk := first
	if first.result.Err != nil {
		shrunk = s.shrink(ctx, first, c.ShrinkRuns)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for path, n := range first.result.Paths {
		c.paths[path] += n
	}
	t := c.tallies[s.Name]
	t.elapsed += first.result.Elapsed
	if first.result.Err == nil {
		t.passed++
		c.total.passed++
		if now := env.Now(ctx); now.Sub(c.noted) >= time.Minute {
			c.noted = now
			fmt.Fprintf(c.out, "At seed %d, %d runs have passed and %d have failed.\n", seed, c.total.passed, c.total.failed)
		}
		return
	}
	t.failed++
	c.total.failed++
	fmt.Fprintf(c.out, "FAIL %s, seed %d, with %d of %d events:\n%sError: %v\nReplay it with:\n  %s\n\n", s.Name, seed,
		len(shrunk.result.Events), len(first.result.Events), shrunk.history, shrunk.result.Err, c.replay(s, shrunk.plan))
}

// watch makes a run, and says so if it is slow. Code that spins lets no virtual time pass, so no oracle would notice.
func (c *Campaign) watch(ctx context.Context, s Subject, p Plan) failure {
	slow, cancel := env.WithTimeout(env.WithoutCancel(ctx), c.SlowAfter)
	defer cancel()
	defer env.AfterFunc(slow, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		fmt.Fprintf(c.out, "SLOW %s, seed %d, has run for %v. Replay it with:\n  %s\n", s.Name, p.Seed, c.SlowAfter, c.replay(s, p))
	})()
	return s.record(p)
}

// replay returns the command that repeats a run.
func (c *Campaign) replay(s Subject, p Plan) string {
	command := strings.TrimSpace(fmt.Sprintf("%s --subject %s --seed %d --episodes %d", c.Program, quoted(s.Name), p.Seed, p.Episodes))
	if p.Events == nil {
		return command
	}
	numbers := make([]string, len(p.Events))
	for i, n := range p.Events {
		numbers[i] = strconv.Itoa(n)
	}
	if len(numbers) == 0 {
		numbers = []string{noEvents}
	}
	return command + " --events " + strings.Join(numbers, ",")
}

// quoted returns text as one word of a POSIX shell.
func quoted(text string) string {
	if text != "" && strings.Trim(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

func (c *Campaign) summarize(ctx context.Context) error {
	fmt.Fprintf(c.out, "%-36s %7s %7s %14s\n", "Subject", "Passed", "Failed", "Virtual time")
	for _, s := range c.Subjects {
		t := c.tallies[s.Name]
		fmt.Fprintf(c.out, "%-36s %7d %7d %14v\n", s.Name, t.passed, t.failed, t.elapsed.Round(time.Second))
	}
	var unreached []string
	fmt.Fprintf(c.out, "\n%-56s %7s\n", "Path", "Reached")
	for _, path := range slices.Sorted(maps.Keys(c.paths)) {
		fmt.Fprintf(c.out, "%-56s %7d\n", path, c.paths[path])
		if c.paths[path] == 0 {
			unreached = append(unreached, path)
		}
	}
	runs := c.total.passed + c.total.failed
	switch {
	case runs == 0:
		return errors.New("no run was made: the shard has none of the seeds, or the campaign was stopped at once")
	case c.total.failed > 0:
		return fmt.Errorf("%w: %d of %d", ErrFailed, c.total.failed, runs)
	case c.AllPaths && len(unreached) > 0:
		return fmt.Errorf("%w in %d runs: %s", ErrUnreached, runs, strings.Join(unreached, "; "))
	}
	verdict := "PASS"
	if ctx.Err() != nil {
		verdict = "INCOMPLETE"
	}
	fmt.Fprintf(c.out, "\n%s: %d runs, %d of %d paths reached\n", verdict, runs, len(c.paths)-len(unreached), len(c.paths))
	return nil
}
