package verdict

import "context"

// Extent says how much of its subject a check has covered.
type Extent int

// The extents.
const (
	Exhausted Extent = iota // every state of a model within its bounds
	Walked                  // random paths of a model
	Simulated               // seeded runs of replicas
	CutOff                  // a search that ended at its limit of states
	Expected                // a known failure
	Skipped                 // not run

	extents
)

// String is the heading of the extent in a verdict.
func (e Extent) String() string {
	return [...]string{"Exhausted", "Walked", "Simulated", "Cut off", "Expected failures", "Not run"}[e]
}

// Record lists the checks of each extent.
type Record [extents][]string

type (
	recordKey    struct{}
	noMutantsKey struct{}
)

// Collect returns a context whose notes go to the returned record.
func Collect(ctx context.Context) (context.Context, *Record) {
	r := new(Record)
	return context.WithValue(ctx, recordKey{}, r), r
}

// Note records the extent of one check.
func Note(ctx context.Context, e Extent, check string) {
	if r, ok := ctx.Value(recordKey{}).(*Record); ok {
		r[e] = append(r[e], check)
	}
}

// WithoutMutants returns a context in which only the rules as they are get checked. Deleting guards
// tests the models, and cannot give a counterexample to the rules.
func WithoutMutants(ctx context.Context) context.Context {
	return context.WithValue(ctx, noMutantsKey{}, true)
}

// SkipsMutants reports whether ctx comes from [WithoutMutants].
func SkipsMutants(ctx context.Context) bool { return ctx.Value(noMutantsKey{}) != nil }
