package dialled

import "context"

type key struct{}

// With returns a context for the sessions of a node that dials so many peers.
func With(ctx context.Context, peers int) context.Context {
	return context.WithValue(ctx, key{}, peers)
}

// Count returns the number that With has set, or 0.
func Count(ctx context.Context) int {
	peers, _ := ctx.Value(key{}).(int)
	return peers
}
