package main

import (
	"context"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
)

func init() {
	states["retained"] = func(ctx context.Context, s *registry.Scope) {
		serve(ctx, s, newRetained, func(name string) increment { return increment{Name: name} })
	}
}

// newRetained also uses the retention of keys, which format 3 has added to entries and snapshots.
func newRetained(ctx context.Context, c *service.Config) machine[increment] {
	c.KeyRetention = time.Hour
	return newVersioned(ctx, c)
}
