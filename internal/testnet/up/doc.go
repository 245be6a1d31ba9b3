// Package up runs a whole network, shows it, and judges the run.
//
// A watcher reads all nodes in one transaction and knows when the run is over. Meanwhile the load
// sends transactions to random nodes, and the planned faults or the scenario run one after the
// other. At the end the load settles, every node is reported, every scope ends, and a pure function
// judges the reports. The same code runs on real libp2p and in the simulator.
//
// On libp2p, nodes run in this process or as child processes. A child reads its faults from
// standard input and ends when that closes, so it never outlives its parent. If somebody
// else stops a child, a run without a goal shows the node as down, and a run with a goal fails.
//
// # Concurrency
//
// [Run] returns after all nodes have ended. It reports goroutines that it started and that are
// still running, except those that a timer callback started.
//
// # Errors
//
// [Run] names the flag that is wrong, or every finding of the verdict.
//
// # Limits
//
// A network has at most 50 nodes. Time limits leave out time during which the process was suspended.
// A node in this process cannot get signals. A kill fails its writes and then stops it; a pause
// closes its connections and holds its writes and HTTP requests. Child processes need Unix.
package up
