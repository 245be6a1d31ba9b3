// Package numbered carries the calls of a request.Endpoint, as bytes. Each node opens one stream to each
// peer, and sends all its questions there. A number in each frame says to which call that belongs.
// p2p/request/PROTOCOL.md has the format and the rules, and p2p/DESIGN.md the reasons.
//
// # The path of a call
//
// A caller's round puts one call for each peer into the lobby. The call waits there until the client
// of its peer has a place, which the limits and the window decide. Then its question enters that
// client's outbox, from which the wire's writer takes frames.
//
// At the peer, the wire's reader passes them to the server. That joins them in an assembly, and starts
// a task for the reply, whose result enters the server's outbox. Back at the client, the reader hands
// the outcome to the round, and the place to the next call in the lobby.
//
// # Concurrency
//
// Each end of a stream has three tasks: the reader, the writer, and one that watches the time. Only
// the writer waits for the peer to read, so the two directions cannot block each other, and a caller
// can always leave. All that they share is in Vars.
//
// # Errors
//
// A call's error is in its [Outcome]. Package request has the sentinels, and says what they mean.
// Start and Serve return why their stream has ended, which may be a *p2p.Violation.
//
// # Limits
//
// limits.go has those of a stream and of public peers, and package request describes them.
package numbered
