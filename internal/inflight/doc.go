// Package inflight chooses the transactions of a member's batch under a DAG protocol. All members
// propose at once from nearly equal pools, so without it each transaction would travel in every batch
// of several rounds.
//
// A transaction belongs to one member, and is left alone while a batch with it is in flight. If no
// such batch appears, the number of members that propose it doubles with each step. The choice
// affects only traffic and latency: the application must still ignore repetitions.
//
// A [Tracker] counts rounds as steps. A [Planner] counts blocks, assigns the owners, and limits each
// member to its share of a block. Owners and shares are equal, or follow the members' weights.
//
// # Concurrency
//
// A Tracker or Planner belongs to one task.
//
// # Errors
//
// There are none.
//
// # Limits
//
// A Tracker remembers the last candidates, and others up to 131,072 in all. A Byzantine member can
// hold a transaction up once, for six steps.
package inflight
