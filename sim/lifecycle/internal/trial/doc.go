// Package trial is the part of the life-cycle campaign that knows nothing of the system under test.
// It derives a run from a seed, counts rare paths, shrinks a failed run and provides the command.
//
// # Concepts
//
// A [Subject] runs one network for one [Trial]. The trial has numbered events, such as a crash or an
// upgrade, and each event has its own random stream. Leaving an event out therefore does not change
// what the others draw, and a failed run can shrink to the events that it needs.
//
// # Concurrency
//
// A Trial belongs to one simulation, whose tasks run one at a time. Several trials run in parallel.
//
// # Errors
//
// A campaign goes on after a failed run, and ends with [ErrFailed] or [ErrUnreached].
//
// # Limits
//
// Shrinking removes events. It keeps the sizes and options that the seed has drawn.
package trial
