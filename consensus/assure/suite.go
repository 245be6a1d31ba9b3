package assure

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/harness/verdict"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
)

// Simulations are seeded runs, by name.
type Simulations = map[string]func(seed uint64) *sim.Report

// Suite is all checks of one protocol. [Of] makes one; only Protocol is required.
type Suite struct {
	Protocol host.Protocol
	Delays   int // as in host.Spec

	// These are as in host.Spec too.
	PollBytes int
	Rates     []host.FailureRate

	// Rules model-checks the protocol and prints the results.
	Rules func(ctx context.Context, w io.Writer, o host.CheckOptions) error

	// Configure may change the configuration of a simulated replica at each of its starts.
	Configure func(node int, c *host.Config)

	// FixedMembers leaves membership changes out of the simulations.
	FixedMembers bool

	// MoreNetworks and MoreLatencies add the protocol's own simulations, or replace those of a name.
	MoreNetworks, MoreLatencies Simulations

	stepwise bool // a log whose voters change one at a time
}

//go:noinline
func newSuite(typed host.Protocol, s host.Spec[anyState]) Suite {
	log, isLog := s.Protocol.(host.LogFamily[anyState])
	return Suite{Protocol: typed, Delays: s.Delays, FixedMembers: isLog && log.Changes == host.FixedVoters,
		PollBytes: s.PollBytes, Rates: s.Rates, stepwise: isLog && log.Changes == host.SingleChanges,
		Rules: func(ctx context.Context, w io.Writer, o host.CheckOptions) error { return checkRules(ctx, w, s, o) }}
}

// Check measures latencies and failure rates, simulates the networks and model-checks the rules. It
// prints each result when it is known, and returns the first failure.
//
// The last lines list what was covered, and say PASS, FAIL or INCOMPLETE. A check is incomplete if ctx
// ends, a part is left out, or a search is cut off. Only the first of these is an error.
//
// A simulation that takes long prints its seed and its busiest link every five seconds.
func (s Suite) Check(ctx context.Context, w io.Writer, o host.CheckOptions) error {
	switch {
	case s.Protocol == nil:
		return fmt.Errorf("%w: the protocol is missing", ErrSpec)
	case o.Seeds < 0 || o.Shard < 0 || o.Shards < 0 || o.Shard >= max(o.Shards, 1):
		return fmt.Errorf("%w: %d seeds and shard %d of %d; want no negative number, and a shard below the count", ErrSpec, o.Seeds, o.Shard, o.Shards)
	case o.Drop != "" && (s.Rules == nil || o.Shard > 0 || o.Network != ""):
		return fmt.Errorf("%w: cannot drop %q, since this run checks no model", ErrSpec, o.Drop)
	case o.Drop != "":
		return s.Rules(ctx, w, o)
	case o.Network != "" && s.Networks()[o.Network] == nil:
		return fmt.Errorf("%w: there is no network %q; the networks are %q", ErrSpec, o.Network, inOrder(s.Networks()))
	}
	ctx, record := verdict.Collect(ctx)
	err := s.check(ctx, w, o)
	printVerdict(ctx, w, record, err)
	return err
}

func (s Suite) check(ctx context.Context, w io.Writer, o host.CheckOptions) error {
	if o.Network != "" {
		verdict.Note(ctx, verdict.Skipped, "latencies, the other networks and the models")
		return checkNetworks(ctx, w, Simulations{o.Network: s.Networks()[o.Network]}, o)
	}
	if latencies := s.Latencies(); o.Shard == 0 && len(latencies) > 0 {
		fmt.Fprintln(w, "Latencies in message delays, exactly those of the theory:")
		if err := simulate(ctx, w, latencies, host.CheckOptions{Seeds: 1}); err != nil {
			return err
		}
	}
	if err := s.checkRates(ctx, w, o); err != nil {
		return err
	}
	if err := checkNetworks(ctx, w, s.Networks(), o); err != nil {
		return err
	}
	if s.Rules == nil || o.Shard > 0 {
		fmt.Fprintln(w, "This run does not model-check the rules.")
		verdict.Note(ctx, verdict.Skipped, "the models")
		return nil
	}
	fmt.Fprintln(w, "Rules, explored:")
	return s.Rules(ctx, w, o)
}

func checkNetworks(ctx context.Context, w io.Writer, runs Simulations, o host.CheckOptions) error {
	if shardSeeds(o) == 0 {
		fmt.Fprint(w, "Networks in trouble are skipped. ")
		verdict.Note(ctx, verdict.Skipped, "the networks")
		return nil
	}
	if o.Shards > 1 {
		verdict.Note(ctx, verdict.Skipped, "the seeds of the other shards")
	}
	fmt.Fprintf(w, "Networks in trouble, %d seeds each, always safe, and live once healed; the faults that came about:\n", shardSeeds(o))
	return simulate(ctx, w, runs, o)
}

func shardSeeds(o host.CheckOptions) int {
	return (o.Seeds - o.Shard + max(o.Shards, 1) - 1) / max(o.Shards, 1)
}

// inOrder returns the names of the attacks, and then the others in alphabetical order.
func inOrder(runs Simulations) (names []string) {
	for _, name := range append(attackOrder(), slices.Sorted(maps.Keys(runs))...) {
		if runs[name] != nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// simulate runs the shard's seeds of each simulation, and prints how often each fault occurred.
func simulate(ctx context.Context, w io.Writer, runs Simulations, o host.CheckOptions) error {
	for _, name := range inOrder(runs) {
		faults, err := runSeeds(ctx, newMonitor(ctx, w, name, o.Seeds), runs[name], o)
		if err != nil {
			return fmt.Errorf("assure: %s: %w", name, err)
		}
		verdict.Note(ctx, verdict.Simulated, fmt.Sprintf("%s (seeds: %d)", name, shardSeeds(o)))
		line := fmt.Sprintf("  %-24s", name)
		for _, fault := range slices.Sorted(maps.Keys(faults)) {
			line += fmt.Sprintf("  %s %d", fault, faults[fault])
		}
		fmt.Fprintln(w, strings.TrimRight(line, " "))
	}
	return nil
}

// runSeeds returns the faults of the shard's seeds of one simulation, and the first failure.
func runSeeds(ctx context.Context, m *monitor, run func(uint64) *sim.Report, o host.CheckOptions) (map[string]int, error) {
	seeds := func(yield func(uint64) bool) {
		for seed := uint64(o.Shard); seed < uint64(o.Seeds) && ctx.Err() == nil; seed += uint64(max(o.Shards, 1)) {
			m.begin(seed)
			if !yield(seed) {
				return
			}
			m.Visit() // a seed need not call sim.Run
		}
	}
	var faults map[string]int
	var finding error
	supervise.During(m, func() { faults, finding = scenario.Seeds(seeds, run) })
	// A run that was cut short differs from its repetition, or from its control. That is no finding.
	if m.interrupted {
		return nil, ctx.Err()
	}
	return faults, cmp.Or(finding, ctx.Err())
}
