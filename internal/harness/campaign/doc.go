// Package campaign runs a consensus protocol under a seeded mix of operational faults and checks
// it with oracles. It knows no protocol: an adapter describes one as a [Protocol] and a [System].
//
// # A run
//
// The seed chooses a [Plan]: the cluster size, a subset of the [Faults], latency, bandwidth, clocks
// and topology. Leaving faults out matters as much as putting them in, since one fault often hides
// the effect of another. A client submits transactions, except at the end of a quiet episode.
//
// The run is a sequence of episodes. Each injects a burst of faults, at intervals from a fraction
// of a message delay to several timeouts. It then repairs a random quorum, leaves every other node
// as it is, and waits for progress. Some episodes, and always the last, go on to repair every node
// that is not lost for good.
//
// # Oracles
//
//   - [ErrDisagreement]: two honest nodes decided different values at one index.
//   - [ErrNoProgress]: a healthy, connected quorum decided no new transaction within
//     Protocol.Bound; or, with all nodes repaired, a member did not catch up or a membership change
//     did not complete within it.
//   - [ErrUnresolved]: an accepted transaction was neither decided nor rejected.
//   - [ErrTraffic]: more bytes were sent than System.Budget allows.
//   - [ErrBanned], [ErrExited]: an honest node was banned, or stopped by itself.
//   - [ErrMemory]: a node retains more than System.MemoryBytes.
//
// System.Recovered replaces the checks of progress and of unresolved transactions, for protocols that
// decide nothing.
//
// A failure lists the plan and the faults injected. The same seed repeats it.
//
// # Concurrency
//
// Runs are independent. Within one, the simulator runs one task at a time, so the cluster keeps its
// records in plain memory. Call only methods that take a *stm.Tx from inside a transaction.
package campaign
