// Package supervise lets a check stop and observe the simulations that it runs, without changing their steps.
//
// A supervisor belongs to a goroutine, because the function that runs a seed takes no context.
//
// # Concurrency
//
// Each goroutine has its own supervisor. A simulation never calls two of its methods at once.
package supervise
