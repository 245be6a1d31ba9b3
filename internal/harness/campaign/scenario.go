package campaign

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/sim/shrink"
)

// Scenario runs the campaign inside the simulation of ctx. Unlike with Run, each fault has randomness
// of its own, so that shrinking can leave it out without changing the others.
func (p Protocol) Scenario(ctx context.Context) error {
	if _, simulated := seam.From(ctx).(world); !simulated {
		return errors.New("campaign: needs a simulation; pass it to simtest.Check or sim.Run")
	}
	c := newCluster(ctx, p, env.Rand(ctx).Uint64())
	c.shrinkable = true
	if err := c.run(ctx); err != nil {
		return &failure{err, c.failure}
	}
	return nil
}

// failure keeps the history of faults out of what shrinking compares.
type failure struct {
	error
	cause error
}

func (f *failure) Unwrap() error { return f.error }

func (f *failure) Kind() string {
	if errors.Is(f.cause, ErrNoProgress) {
		return ErrNoProgress.Error()
	}
	return shrink.Kind(f.cause)
}

// incident injects a fault, unless shrinking leaves it out.
func (c *Cluster) incident(ctx context.Context) {
	if !c.shrinkable {
		c.inject(ctx)
		return
	}
	outer, seed, logged := c.rand, c.rand.Uint64(), len(c.log)
	if c.failure != nil || !c.world.Begin("") {
		return
	}
	c.rand = rand.New(rand.NewPCG(seed, 0))
	c.inject(ctx)
	c.rand = outer
	var lines []string
	for _, line := range c.log[logged:] {
		lines = append(lines, strings.Join(strings.Fields(line)[1:], " ")) // without its time
	}
	c.world.Detail(strings.Join(lines, ", "))
	c.world.End()
}
