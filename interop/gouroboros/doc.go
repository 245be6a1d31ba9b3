// Package gouroboros lets Synod's chainsync, blockfetch and keepalive talk to github.com/blinklabs-io/gouroboros, in both roles, over Cardano's
// multiplexer. It is there for its tests, which run both in one process; `make long` runs them. It is a module of its own, so that its peer stays out of
// Synod's go.mod.
//
// # Concepts
//
// A [Mux] is one end of a connection in Cardano's framing. Each mini-protocol gets a p2p.Stream ([Mux.Stream]), whose other end carries messages over: both
// sides say an array that begins with the message's number, so what differs is the frame around it, and how a header, a body and the origin are wrapped.
// The headers and blocks are Synod's own; gouroboros carries them without a look inside.
//
// # Costs
//
// BenchmarkChainSync follows 5,000 headers of 600 bytes with each library's own client and server, in memory.
// docs/performance.md has the results.
//
// # Known of the peer
//
// Its chain-sync server was once seen, in a trial with another server's callbacks, to answer one request and not the next, until the client gave up after the
// 10 s of state Intersect. That could not be repeated with v0.194.0, nor explained by reading it: it answers thousands in a row, behind a muxer alone as here, and
// behind ouroboros.New. Either side may ask ahead of the answers, and both do by default.
package gouroboros
