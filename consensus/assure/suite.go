package assure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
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
func (s Suite) Check(ctx context.Context, w io.Writer, o host.CheckOptions) error {
	switch {
	case s.Protocol == nil:
		return fmt.Errorf("%w: the protocol is missing", ErrSpec)
	case o.Seeds < 0 || o.Shard < 0 || o.Shards < 0 || o.Shard >= max(o.Shards, 1):
		return fmt.Errorf("%w: %d seeds and shard %d of %d; want no negative number, and a shard below the count", ErrSpec, o.Seeds, o.Shard, o.Shards)
	case o.Drop != "" && (s.Rules == nil || o.Shard > 0):
		return fmt.Errorf("%w: cannot drop %q, since this run checks no model", ErrSpec, o.Drop)
	case o.Drop != "":
		return s.Rules(ctx, w, o)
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
	if o.Seeds == 0 {
		fmt.Fprint(w, "Networks in trouble are skipped. ")
	} else {
		share := (o.Seeds - o.Shard + max(o.Shards, 1) - 1) / max(o.Shards, 1)
		fmt.Fprintf(w, "Networks in trouble, %d seeds each, always safe, and live once healed; the faults that came about:\n", share)
		if err := simulate(ctx, w, s.Networks(), o); err != nil {
			return err
		}
	}
	if s.Rules == nil || o.Shard > 0 {
		fmt.Fprintln(w, "This run does not model-check the rules.")
		return nil
	}
	fmt.Fprintln(w, "Rules, explored:")
	return s.Rules(ctx, w, o)
}

const progressInterval = 5 * time.Second

// simulate runs the shard's seeds of each simulation, and prints how often each fault occurred.
func simulate(ctx context.Context, w io.Writer, runs Simulations, o host.CheckOptions) error {
	for _, name := range slices.Sorted(maps.Keys(runs)) {
		faults, err := scenario.Seeds(func(yield func(uint64) bool) {
			printed := env.Now(ctx)
			for seed := uint64(o.Shard); seed < uint64(o.Seeds) && ctx.Err() == nil && yield(seed); seed += uint64(max(o.Shards, 1)) {
				if now := env.Now(ctx); now.Sub(printed) >= progressInterval {
					fmt.Fprintf(w, "... at seed %d of %d: %s\n", seed, o.Seeds, name)
					printed = now
				}
			}
		}, runs[name])
		if err = errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("assure: %s: %w", name, err)
		}
		line := fmt.Sprintf("  %-24s", name)
		for _, fault := range slices.Sorted(maps.Keys(faults)) {
			line += fmt.Sprintf("  %s %d", fault, faults[fault])
		}
		fmt.Fprintln(w, strings.TrimRight(line, " "))
	}
	return nil
}
