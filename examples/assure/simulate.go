package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
)

const progressInterval = 5 * time.Second

// simulate runs each simulation with some seeds and prints how often its faults came about. The first run that fails is the error.
func simulate(ctx context.Context, w io.Writer, runs map[string]func(seed uint64) *sim.Report, seeds int) error {
	for _, name := range slices.Sorted(maps.Keys(runs)) {
		faults, err := scenario.Seeds(func(yield func(uint64) bool) {
			printed := env.Now(ctx)
			for seed := 0; seed < seeds && ctx.Err() == nil && yield(uint64(seed)); seed++ {
				if now := env.Now(ctx); now.Sub(printed) >= progressInterval && seed+1 < seeds {
					fmt.Fprintf(w, "... %d of %d seeds so far: %s\n", seed+1, seeds, name)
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
