// Package tradeoffs has only tests. They run whole nodes to check what docs/consensus.md recommends
// each protocol for, beside an alternative, and that protocols with forks heal after a partition.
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
// The networks are simulated, and computation takes no time. With -long, all protocols with forks run
// all partitions.
package tradeoffs
