// Package peersharing asks a peer for addresses of others. It carries them, and judges only their form: whom to ask, what to tell, and whether to believe it
// is for a governor (package p2p/governor). Do not use it to announce anything: an address travels because somebody has asked.
//
// # Concepts
//
//	Idle  (initiator)  -- Ask{most, addr} -->  Asked (responder)  -- Peers{addrs} -->  Idle;  Idle -- Done --> Done
//
// PROTOCOL.md, beside this file, is the whole contract on the wire; it and the types of the states are generated from [Protocol].
//
// [Ask] and [Answer] are the two sides. Who asks also says where it is reached itself, so that a node that many dial can tell them of each other.
//
// An address ends in the identity that it leads to, after a slash if there is more of it: "/ip4/203.0.113.7/tcp/4001/p2p/12D3Koo...". [PeerOf] gives that
// identity. Nobody is bound to tell the truth: an address is a hint, which costs who follows it one dial.
//
// # Concurrency
//
// [Ask] and [Answer] keep their caller's task until the session is over. share runs on Answer's, for several peers at once, and has the 10 s in which the
// answer is due.
//
// # Errors
//
// Those of p2p.Session. More addresses than were asked for, one of more than [AddrBytesMax] bytes, and one told twice are violations.
//
// # Limits
//
// [AddrsMax] addresses an answer, which makes it at most 6.5 KB. Each side has 10 s. [Exchange] sends up to
// [OwnAddrsMax] addresses of the asker. A WebTransport address longer than [AddrBytesMax] is sent with its
// current certificate hash only. An address that is still too long is left out.
//
// # Sources
//
// Cardano's peer-sharing mini-protocol.
package peersharing
