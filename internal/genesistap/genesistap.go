package genesistap

import "context"

// Query answers as spec.Ledger.Query does, for the first state.
type Query func(key string) (value string, found bool, err error)

type key struct{}

// With returns a context under which the trial of a genesis calls read, unless that is nil.
func With(ctx context.Context, read func(Query)) context.Context {
	return context.WithValue(ctx, key{}, read)
}

// From returns the reader of a context, or nil.
func From(ctx context.Context) func(Query) {
	read, _ := ctx.Value(key{}).(func(Query))
	return read
}
