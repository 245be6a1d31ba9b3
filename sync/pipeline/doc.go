// Package pipeline processes a sequence of values concurrently and in bounded memory.
// It behaves the same in production and in a simulation, where it follows the seed.
//
// # Concepts
//
// A [Pool] applies a function on several workers and returns the results in input order, or with
// PoolConfig.Unordered as they finish, which is faster if some calls are slow.
// A [Batcher] groups values by count, weight and age. Both are a prop.Sink and a prop.Source, so
// putting and taking compose with other transactions.
//
// A [Stream] chains them as stages, which run only while the stream is consumed:
//
//	checked := pipeline.Map(pipeline.From(inbox), pipeline.PoolConfig{}, verify)
//	batches := pipeline.Batch(checked, pipeline.BatchConfig[Tx]{Size: 100, Delay: time.Millisecond})
//	err := batches(ctx, write)
//
// [Each] consumes a stream on several workers. It is a bounded parallel loop without results.
//
// # Concurrency
//
// Any number of tasks may put and take. A value wakes one of them, not all; [Batcher.Take] has the
// one exception. A cancelled Put or Take changes nothing. A stream's tasks have all ended when it
// returns; if it ends early, values between its stages are dropped.
//
// # Errors
//
// An error keeps its place in the order: the consumer receives every earlier result and then the
// error, as from a sequential loop. Later values may have been processed by then. Their calls that
// still run are cancelled, as are the earlier stages. The cause is a *registry.AbortedError, so
// that their waits do not match the error. A panic in a worker or an earlier stage becomes a
// *registry.PanicError. It does not wait for its place, since earlier calls may depend on the one
// that panicked: it cancels them, and their values are dropped.
// In an unordered pool, an error follows only the results that have finished, and cancels all other
// calls. An invalid configuration panics.
//
// # Limits
//
// A pool holds at most PoolConfig.Capacity values and a batcher BatchConfig.Capacity. When one is
// full, Put waits, so a slow stage slows those before it.
package pipeline
