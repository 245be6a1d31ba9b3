// Package bubbletest runs unchanged chains and services on real libp2p and Pebble, in the virtual
// time of a testing/synctest bubble, through partitions, packet loss and power cuts. It covers what
// the simulator replaces. For everything else prefer the simulator, which is faster and replays a seed.
//
// Each machine has a QUIC host on package udptest, and a Pebble store on a file system in memory that
// forgets what was not synced. A [Workload] starts the program, acts as its client and checks it. [Run]
// injects one [Fault] after the other, and waits for progress after each. synctest.Test then fails if
// any goroutine is left.
//
// # Concurrency
//
// Call Run inside synctest.Test, and make the workload there too.
//
// # Errors
//
// Run returns the first error of a machine or of the workload, or [ErrNoProgress].
//
// # Limits
//
// No seed replays a run, since the Go runtime schedules it. Check only what holds on every schedule.
//
// TCP is not covered. All machines share one clock, and disks take no time: a file system that slept
// would stop the clock, because Pebble holds a mutex meanwhile. Files outside the store are on the real
// disk, and a power cut keeps them whole.
package bubbletest
