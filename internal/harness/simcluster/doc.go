// Package simcluster has the machine and the faults that Synod's simulated clusters share. Each
// cluster keeps its own programs, its own schedule of faults and its own checks.
//
// # Concepts
//
// A [Machine] combines the tasks and the clock of a simnode.Node with disks and a network address.
// [Machine.TakeDown] defines what a kill or a power loss does to each of them.
//
// A [Fault] is a disturbance together with its undoing. The caller chooses its target and its duration.
//
// # Concurrency
//
// The simulator runs one task at a time, so the state is in plain fields, for which a transaction
// cannot wait. Every call that takes a context or changes a clock lets other tasks run.
//
// # Errors
//
// The errors are those of simnode, simdisk and simnet.
//
// # Limits
//
// The package works only inside a simulation. Faults of [Links] and steps of a clock may overlap. If two
// other faults of one kind overlap on one target, the first Undo ends both.
package simcluster
