package main

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

func init() {
	states["versioned"] = func(ctx context.Context, s *registry.Scope) {
		serve(ctx, s, newVersioned, func(name string) increment { return increment{Name: name} })
	}
}

type increment struct {
	Name  string
	Extra int // always zero, which format 2 leaves out
}

type counter struct {
	Count int
	At    time.Time
}

// versioned uses what format 2 has added: a version, the agreed time and combined containers. A
// member stops if one of them is lost.
type versioned struct {
	service.Snapshotter
	counters *service.Map[string, counter]
	latest   *service.Value[time.Time]
}

func newVersioned(_ context.Context, c *service.Config) machine[increment] {
	c.Version = 1
	counters, latest := service.NewMap[string, counter](), service.NewValue(time.Time{})
	parts := map[string]service.Snapshotter{"": counters, "latest": latest}
	return versioned{service.Combine(parts), counters, latest}
}

// count takes the name "time" for the agreed time of the last command.
func (v versioned) count(tx *stm.Tx, name string) (int, error) {
	if name == "time" {
		return int(v.latest.Get(tx).UnixNano()), nil
	}
	c, _ := v.counters.Get(tx, name)
	return c.Count, nil
}

func (v versioned) Apply(ctx context.Context, _ uint64, command increment) (int, error) {
	version, now := service.Version(ctx), service.Now(ctx)
	return stm.Atomically(ctx, func(tx *stm.Tx) (int, error) {
		c, _ := v.counters.Get(tx, command.Name)
		latest := v.latest.Get(tx)
		if version != 1 || now.IsZero() || now.Before(latest) || latest.Before(c.At) {
			return 0, fmt.Errorf("version %d at %v, after a command at %v and a counter of %v", version, now, latest, c.At)
		}
		c = counter{c.Count + 1 + command.Extra, now}
		v.counters.Set(tx, command.Name, c)
		v.latest.Set(tx, now)
		return c.Count, nil
	})
}
