// Package dag is what Mysticeti and Bullshark share: headers, the graph, rounds, the order of a
// leader's history, garbage collection and the proofs of commits. A protocol adds the rules that
// accept vertices and decide leader slots.
//
// # Concepts
//
// In each round a member signs one [Header]. It names a batch, and at most one earlier vertex of each
// member. Those of the previous round are strong links, and must be a quorum. The others are weak
// links, which get late vertices ordered.
//
// Some members lead a round, and each has a [Slot] that is committed or skipped. Once all slots of
// the next round are decided, the unordered history of its committed leaders is one decision.
//
// Headers of version 1 carry the tick of a host.SlotMerger. A decision then passes over rounds until
// their history has a new tick, and takes only the batches that fit into a block.
//
// Once such a history has a header of version 3, the epoch's blocks are shared by weight. Their authors
// come in an order that is drawn by weight, and a batch beyond its author's limit is left out: see
// host.SlotBatchBytes.
//
// A [Commit] records what has been ordered, and below which round nothing will be. The next commit
// is a function of that record and the leaders alone, so it cannot depend on what a replica still
// holds. The record is also all that a replica needs to resume from a decision.
//
// A graph convinces only those who hold it, so members also sign each commit, and a quorum of these
// votes is the decision's certificate. A member votes when it commits, or one message delay earlier
// if its own vertex supports each undecided leader of the commit. A quorum thus includes a correct
// member that has committed, or so many correct supporters that every later anchor links to one.
//
// # Concurrency
//
// A State belongs to its rules. All other values are immutable.
//
// # Errors
//
// A proof without a quorum matches consensus.ErrCertificate.
//
// # Limits
//
// A history of more than 24 MiB or 4,096 batches is spread over several decisions. A batch is dropped
// if it is not ordered within Shape.Depth rounds (eight more with ticks), or before a later one of its
// author. The application must then propose its content again.
package dag
