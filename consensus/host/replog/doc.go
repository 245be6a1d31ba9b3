// Package replog is the vocabulary between the consensus host and the rules of a crash-tolerant
// replicated log, such as Raft, Zab or KRaft. Register such rules with host.LogFamily.
//
// # Concepts
//
// The rules own elections, the log (a rule.Log) and the set of voters. The host owns clients, the
// state machine, snapshots and their transfer, member identities and the network. Rules receive the
// host's messages with rule.On and answer with tx.Send(rule.Host, ...):
//
//	From the host        Answer
//	Propose              Committed with an entry of that ID, or Declined
//	Read                 Readable or Declined
//	Reconfigure          Committed with a final Config entry of that ID, or Declined
//	Transfer             HandedOver or Declined
//	ReadTail             Tail
//	Peers, Compact, Install   none
//
// Rules also report [Leadership], [Configured], [Progress], [FetchSnapshot] and [Halt]. Only a leader
// accepts a [Request], and it need not answer those that are open when it stops leading. End the
// table with a rule that declines every Request.
//
// Entries have consecutive indices from 1. A term is whatever numbers the leaders: Zab and KRaft
// call it an epoch. Members are rule.Peer numbers, which the host assigns and does not reuse.
// A member that is not a voter is a learner (an observer): it receives the log and counts in no
// quorum. The host adds and removes learners by itself, with ordinary proposals.
//
// Messages between members may be lost, duplicated and reordered. Their sender is authentic.
// While a long one is on its way, the rules get [Arriving] in that member's name.
//
// # Concurrency
//
// Messages share their slices. Neither side may change a slice that it has sent or received.
//
// # Errors
//
// A failed request is a [*RequestError]. It matches an outcome, [ErrDeclined] or [ErrUncertain], and
// usually a [Cause].
//
// # Limits
//
// A cluster has at most [MembersMax] members at a time. The log is held in memory until it is compacted.
package replog
