// Package chainsync lets a node follow the chain of a peer, header by header, at the pace of the one that follows. It carries headers
// only: bodies come by package blockfetch once somebody wants them.
//
// # Concepts
//
// The client finds the newest point that both chains hold and then asks for steps: a header to add, or a rollback. While it is behind it asks for up to 1,000
// ahead, never for more than the server has. A server that is at its end says so (AwaitReply) and answers when its chain moves.
//
//	Idle       (initiator)  RequestNext -> CanAwait;  FindIntersect -> Intersect;  Done -> Done
//	CanAwait   (responder)  AwaitReply -> MustReply;  RollForward, RollBackward -> Idle
//	MustReply  (responder)  RollForward, RollBackward -> Idle
//	Intersect  (responder)  IntersectFound, IntersectNotFound -> Idle
//
// [Follow] is the client. It writes the peer's candidate, a fragment of validated headers, into [Candidates]: a header enters only
// after it links to the candidate and ClientConfig.Check has accepted it. [Serve] is the server: it serves a [Follower], which
// keeps where the client stands by identity, never by height.
//
// PROTOCOL.md, beside this file, is the whole contract on the wire; it and the types of the states are generated from [Protocol].
//
// # Candidates
//
// A candidate shares our chain's prefix up to the intersection. The client stops asking when it is more than Ahead blocks ahead of our
// selection, and keeps only the newest K+Ahead headers; only ClientConfig.ReadOn makes it longer. A rollback by more than K, or to a point that is
// not on the candidate, is a violation, marked p2p.ErrUnproven since the peer's K may differ. A peer that shares no point with us (it is still syncing, or on a fork deeper than K) is
// asked again after RetryEvery, and has no candidate meanwhile. ClientConfig.DeepFork hears of such forks.
//
// # Concurrency
//
// [Follow] and [Serve] keep their caller's task until the session is over. Check and Prove run on Follow's; nothing more is read meanwhile. [Candidates] may
// be read in any transaction. A Follower has one Serve.
//
// # Errors
//
// Those of p2p.Session. What Check refuses is a violation of kind Invalid, unless it is a [Later]. An error of the
// [Follower] ends Serve and resets the stream, for which the client blames nobody.
//
// # Limits
//
// 64 points a FindIntersect. A client may rest an hour between requests, a server take an hour for the next block, 60 s for any other answer.
// After an hour without a block Follow returns the timeout, but does not report it, since the whole chain may be quiet.
// The initiator holds at most 64 headers that it has not judged.
//
// # Sources
//
// Cardano's chain-sync mini-protocol, without the tips in the answers to FindIntersect.
package chainsync
