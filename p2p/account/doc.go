// Package account counts what each peer costs a node, by protocol, and keeps whoever takes more than its share waiting while others want theirs. Do not use it as a
// limit on what a peer may send: a state's BytesMax is that, and a transport's window. A session that is not metered costs nobody else anything here.
//
// # Concepts
//
// [Accounts.Meter] is a middleware: it wraps the stream of each session, and no protocol knows of it. It counts bytes read and written, the time from the arrival of
// bytes until the session reads, writes or waits again (handling; a processor's time, and what it waited for besides), and the memory that the session has set aside for the peer.
//
// [Accounts.Meter] is for sessions that a peer has opened, where it asks and we give. [Accounts.Count] only counts: what comes in our own sessions is our demand.
// [MeterPushed] makes an exception for a protocol in which the peer sends unasked.
//
// A peer's load is the larger of two shares: of Config.BytesPerSecond, and of Config.Handling; it halves every second, as long as nothing is added. While
// the loads of all come to less than 1, nobody waits. Else there is a level such that all loads, cut off there, come to 1; who is above it is read from
// and written to only once its load has fallen so far, and so begins each session that it opens. So
//
//   - of n peers, one that takes at most an n-th of the capacity never waits;
//   - who waits is not told, and loses nothing: its bytes fill the transport's window, and then it cannot send;
//   - a wait is not held against the peer: the time limit of a state is put off by as much;
//   - who has been kept waiting for a minute in all is reported to Config.Greedy, which may be a peer ledger's Penalise: only who never stops is dropped.
//
// The level of the peers of Config.Essential is computed from their loads alone, so they never wait for others.
// The same holds among them for the peers of Config.Trusted.
// Config.PublicUploadBytesPerSecond caps what is written to all others together, after a burst of one second.
// Waiting for that cap is never reported as greed.
//
// # Concurrency
//
// Queries may be used in any transaction. A metered stream is used as its original.
//
// # Limits
//
// One entry a session that is open, and one a peer that has cost something lately. A session tells its account every 10 s, or
// once it has used a thousandth of what the node can take in a second: so much a query may lag, and so much a peer is ahead of its waiting.
// Metering costs some 350 bytes a session.
//
// # Sources
//
// Dominant resource fairness (Ghodsi et al., 2011); Avalanche's throttling, which delays reading and does not drop.
package account
