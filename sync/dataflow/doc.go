// Package dataflow computes typed values that depend on each other. Each value declares its inputs and
// is computed once, as soon as they are ready, so independent work runs concurrently. In a simulation
// it follows the seed. For a stream of values use package pipeline.
//
//	err := dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) error {
//		header := dataflow.New(g, "header", fetchHeader)
//		body := dataflow.New(g, "body", fetchBody)
//		block, err = dataflow.From2(g, "block", header, body, assemble).Wait(ctx)
//		return err
//	})
//
// # Concurrency
//
// A [Graph] is a registry scope with one task per value. Any task of that scope may declare values and
// wait for them. Inputs must exist before their dependant, so there are no cycles. A result is shared
// between its dependants, which must not modify it.
//
// # Errors
//
// A failure cancels all values that depend on it, at once and without calling their functions. They
// have the same [*Error], which names the value that failed. Other values go on. A panic, an error of
// Run's body or the end of its context cancels all values.
//
// # Limits
//
// The cost is constant per value and per input. Nothing bounds how many functions run at once; take a
// gate.Semaphore inside them for that.
package dataflow
