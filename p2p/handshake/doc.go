// Package handshake is the first session on a connection, one in each direction: whoever opens it says which network, which genesis
// and which versions it speaks, and the other accepts the highest common version or refuses with both values.
//
// # Concepts
//
//	Propose  (initiator)  -- Propose{network, genesis, versions} -->  Confirm
//	Confirm  (responder)  -- Accept{version} | Refuse{field, value} -->  Done
//
// A responder with Config.Consensus first compares the consensus protocol:
//
//	Confirm  (responder)  -- AskConsensus -->  Declare
//	Declare  (initiator)  -- Consensus{name} -->  Decide
//	Decide   (responder)  -- Accept{version} | Refuse{field, value} -->  Done
//
// [Propose] and [Answer] are the two sides. [Accepted] remembers whose proposal was accepted: a responder serves no other protocol
// to a peer that is not in it. It is written before Accept leaves, so a peer that has our Accept is in it.
//
// PROTOCOL.md, beside this file, is the whole contract on the wire; it and the types of the states are generated from [Protocol].
//
// # Concurrency
//
// [Propose] and [Answer] keep their caller's task until the session is over. [Accepted] may be used in any transaction.
//
// # Errors
//
// *[RefusedError], at both sides, says which field differs and both values; it is nobody's violation. Otherwise those of p2p.Session.
//
// # Limits
//
// A network name has at most 64 bytes, a proposal at most 32 versions. Each side has 10 s.
// A consensus name of more than 256 bytes is sent as its hash.
//
// # Sources
//
// Cardano's node-to-node handshake.
package handshake
