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

type objectionKey struct{}

// WithObjection returns a context under which [Object] sets *objection.
func WithObjection(ctx context.Context, objection *error) context.Context {
	return context.WithValue(ctx, objectionKey{}, objection)
}

// Object tells the command which of the trial's warnings is the ledger's review of the first state.
func Object(ctx context.Context, objection error) {
	if to, ok := ctx.Value(objectionKey{}).(*error); ok {
		*to = objection
	}
}
