package nodecore

import (
	"context"

	"github.com/synodkit/synod/registry"
)

// Engine is a *node.Engine, which this package cannot name since package node imports it.
type Engine interface {
	openCore(ctx context.Context, s *registry.Scope, erased any) error
}

// Opener is an empty type of package node that implements [Open]. Its argument is an [Erased]. Naming that
// type here would make each user of node.Engine compile the chain and the pool.
type Opener interface {
	OpenCore(ctx context.Context, s *registry.Scope, erased any) error
}

// Entry is embedded in node.Engine. Its method is unexported, so it leads [Open] to the core and adds no public API.
type Entry[O Opener] struct{}

func (Entry[O]) openCore(ctx context.Context, s *registry.Scope, erased any) error {
	var opener O
	return opener.OpenCore(ctx, s, erased)
}
