// Package nodes has only tests. They run whole nodes under round-robin leaders, Tendermint and Raft: through
// the fault campaign, on slow links and sparse topologies, with lost stores, and with ledgers and clocks that differ.
//
// # Concurrency
//
// The tests run one at a time.
//
// # Errors
//
// A failed simulation names its seed and the state of every node.
//
// # Limits
//
// The networks are simulated.
package nodes
