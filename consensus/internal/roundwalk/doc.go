// Package roundwalk walks a model round by round, and then checks that it can still make progress.
//
// A walk has two phases. In the first, an adversary decides for each slot of each pool, such as the
// prevotes of one round, who receives whose fact and what the faulty authors show to whom. It also
// partitions the processes and crashes them. Timers mostly expire when nothing else can happen, so
// a walk crosses many rounds in few steps.
//
// In the second phase the network is timely and the faulty are silent. Everything that a correct
// process has sent or received reaches all, timers expire in the order of their deadlines, and the
// world's Bound no longer applies. The walk fails unless the processes reach a goal.
//
// # Concurrency
//
// A walk runs on its caller's goroutine and depends only on its seed.
//
// # Errors
//
// A broken property is an *explore.Violation. A lack of progress also matches [ErrStuck].
//
// # Limits
//
// A pass is evidence, not proof. A step is a whole turn, every write is durable at once, and in the
// second phase messages take no time.
//
// # Sources
//
// The first phase follows the Heard-Of model of Charron-Bost and Schiper, and Twins by Bano and others.
package roundwalk
