package trial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/decimal"
	"github.com/synodkit/synod/internal/usage"
)

const (
	noEvents  = "none"
	longSeeds = 200
	slowAfter = 5 * time.Minute
)

// command holds the flags that are not fields of a Campaign.
type command struct {
	Campaign
	names         []string
	shard, events string
	seed          uint64
	list          bool
}

// Command runs the campaign that args describe. program is how a user starts this command.
func Command(ctx context.Context, program string, subjects []Subject, args []string, out io.Writer) error {
	c := &command{Campaign: Campaign{Program: program, SlowAfter: slowAfter}}
	cmd := &cobra.Command{
		Use:           "lifecycle",
		Short:         "Simulate the whole life of networks, and judge it from the clients' side",
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.complete(subjects, cmd.Flags().Changed); err != nil {
				return err
			}
			switch {
			case c.list:
				_, err := fmt.Fprintln(out, strings.Join(namesOf(c.Subjects), "\n"))
				return err
			case cmd.Flags().Changed("seed"):
				return c.repeat(out)
			}
			return c.Run(cmd.Context(), out)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&c.names, "subject", nil, "run only these subjects, such as chain/raft, chain or raft; the default is all")
	f.BoolVar(&c.list, "list", false, "print the subjects")
	f.Uint64Var(&c.Seeds, "seeds", 1, "runs of each subject")
	f.Uint64Var(&c.First, "first", 0, "the first seed")
	f.IntVar(&c.Episodes, "episodes", 4, "rounds of change, repair and checks in each run")
	f.DurationVar(&c.For, "for", 0, "start no run after this time; without --seeds, go on until then")
	f.BoolVar(&c.AllPaths, "long", false, fmt.Sprintf("fail if a rare path is never reached; --seeds defaults to %d", longSeeds))
	f.StringVar(&c.shard, "shard", "0/1", "I/N: run the seeds that are I modulo N")
	f.IntVar(&c.Parallel, "parallel", runtime.GOMAXPROCS(0), "runs at a time")
	f.IntVar(&c.ShrinkRuns, "shrink", 30, "further runs that may be spent on shrinking a failure")
	f.BoolVar(&c.Stop, "stop", false, "start no run after the first failure")
	f.Uint64Var(&c.seed, "seed", 0, "replay this seed of one subject, and print its history")
	f.StringVar(&c.events, "events", "", "with --seed, only these events take place: numbers with commas, or "+noEvents)
	decimal.Flags(cmd)
	cmd.SetArgs(append([]string{}, args...)) // with nil, cobra reads os.Args
	cmd.SetOut(out)
	cmd.SetErr(out)
	_, err := usage.Execute(ctx, cmd)
	return err
}

func (c *command) complete(subjects []Subject, given func(flag string) bool) (err error) {
	switch {
	case c.Seeds < 1 || c.Episodes < 1 || c.Parallel < 1:
		return fmt.Errorf("--seeds is %d, --episodes is %d and --parallel is %d, minimum is 1", c.Seeds, c.Episodes, c.Parallel)
	case c.For < 0 || c.ShrinkRuns < 0:
		return fmt.Errorf("--for is %v and --shrink is %d, minimum is 0", c.For, c.ShrinkRuns)
	case given("events") && !given("seed"):
		return errors.New("--events needs --seed")
	case given("seed") && (given("seeds") || given("first") || given("for") || given("long") || given("shard")):
		return errors.New("--seed replays one run, and cannot be combined with --seeds, --first, --for, --long or --shard")
	case given("seeds"):
	case c.For > 0:
		c.Seeds = math.MaxUint64
	case c.AllPaths:
		c.Seeds = longSeeds
	}
	i, n, _ := strings.Cut(c.shard, "/")
	if c.Shard, err = strconv.ParseUint(i, 10, 32); err == nil {
		c.Shards, err = strconv.ParseUint(n, 10, 32)
	}
	if err != nil || c.Shard >= c.Shards {
		return fmt.Errorf("--shard is %q, and must be I/N with 0 <= I < N", c.shard)
	}
	c.Turns = len(c.names) == 0 && !c.AllPaths
	c.Subjects, err = selected(subjects, c.names)
	return err
}

// selected returns the subjects that have one of the names, whole or as a part between slashes.
func selected(subjects []Subject, names []string) ([]Subject, error) {
	all := namesOf(subjects)
	for i, name := range all {
		if slices.Contains(all[:i], name) {
			return nil, fmt.Errorf("two subjects have the name %q", name)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("the program has no subjects")
	}
	matches := func(subject, name string) bool { return strings.Contains("/"+subject+"/", "/"+name+"/") }
	for _, name := range names {
		if !slices.ContainsFunc(all, func(subject string) bool { return matches(subject, name) }) {
			return nil, fmt.Errorf("--subject is %q, and must be one of %s", name, strings.Join(all, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(subjects), func(s Subject) bool {
		return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return matches(s.Name, name) })
	}), nil
}

func namesOf(subjects []Subject) (names []string) {
	for _, s := range subjects {
		names = append(names, s.Name)
	}
	return names
}

// repeat makes the run that --seed and --events name.
func (c *command) repeat(out io.Writer) error {
	if len(c.Subjects) != 1 {
		return fmt.Errorf("--seed needs one --subject, and these are selected: %s", strings.Join(namesOf(c.Subjects), ", "))
	}
	p := Plan{Seed: c.seed, Episodes: c.Episodes}
	if c.events == noEvents {
		p.Events = []int{}
	} else if c.events != "" {
		for text := range strings.SplitSeq(c.events, ",") {
			n, err := strconv.Atoi(text)
			if err != nil || n < 0 {
				return fmt.Errorf("--events is %q, and must be numbers with commas, or %s", c.events, noEvents)
			}
			p.Events = append(p.Events, n)
		}
	}
	r := c.Subjects[0].Try(p, out)
	if i := slices.IndexFunc(p.Events, func(n int) bool { return !slices.Contains(r.Events, n) }); r.Err == nil && i >= 0 {
		return fmt.Errorf("--events has %d, and a run of %d episodes has no such event", p.Events[i], p.Episodes)
	}
	if r.Err == nil {
		fmt.Fprintf(out, "PASS: %v of virtual time, run %016x\n", r.Elapsed, r.Hash)
	}
	return r.Err
}
