// Package keyclaim records which running module uses which keys of a store, so that a second module on
// the same keys fails at its start.
//
// A claim lives only in memory. It ends with [Claim.Release], or when its simulated machine crashes or its
// simulation ends. Neither taking nor releasing a claim is a step of a simulation.
//
// A wrong refusal would stop an honest node, so only equal Store values count as one store, after
// [Locate] has removed the wrappers that it knows. Any other wrapper may rename keys or keep its writes
// to itself, and so counts as another store.
package keyclaim
