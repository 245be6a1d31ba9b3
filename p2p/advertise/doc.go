// Package advertise brings bodies that peers have advertised: an id goes around first, as a fact (package facts) or in a header, and then each node asks
// one peer at a time for what belongs to it, and another one if that takes too long. Take it for what is large and wanted by all: a body crosses each node's
// connections once, not once for each peer that has it. Ranges of a chain are for package blockfetch, and small things travel as facts.
//
// # Concepts
//
//	Idle    (initiator)  Request{ids} -> Bodies;  Done -> Done
//	Bodies  (responder)  Body{body} -> Bodies;  End -> Idle
//
// PROTOCOL.md, beside this file, is the whole contract on the wire; it and the types of the states are generated from [Protocol].
//
// A [Client] is shared by a node's sessions. For each peer it gives a [Peer], which is told what that peer has ([Peer.Heard]) and brings what is wanted
// ([Peer.Fetch]). What to ask for is decided in one transaction over the peer's advertisements, what the node has and what other sessions have asked
// for: the oldest first, as many as fit a request. It takes a lease on them for Config.HedgeAfter, after which other peers that have them may be asked too.
//
// Copies of a body would share our link, so the lease is renewed while the request is not slow. Its stream must bring 16 KiB/s. That rate, times the number of
// requests that are receiving, must also reach a quarter of the best rate that the client has seen, which halves each minute. The bodies that a renewed request
// has not brought get no renewal for a minute, so that many slow peers cost no more than one. The failure of a public peer does not count for essential ones.
//
// Bodies come in the order asked for; those that are gone are left out. Each must have its id as its hash.
//
// # Concurrency
//
// Heard and the functions of Config are parts of transactions. Each Peer has one Fetch at a time; any number of Serves may share a Source.
//
// # Errors
//
// Those of p2p.Session. A body that was not asked for, in this place, is a violation of kind Invalid.
//
// # Limits
//
// [BodyBytesMax] a body, [RequestMax] ids a request, [AdsMax] advertisements a peer: then Heard waits. Each body is due within 30 s. A session that has
// nothing to ask for may rest for ever (package keepalive tells whether the peer lives).
//
// A client that knows no better rate waits for a slow peer, at worst for one request, which may take 30 s for each of its bodies.
// On a link below 16 KiB/s, raise HedgeAfter above the time of a body.
//
// # Sources
//
// Bitcoin's inv and getdata; Leitao, Pereira, Rodrigues, Epidemic broadcast trees (2007), for asking elsewhere after a while; Dean, Barroso, The tail at scale
// (2013), for hedged requests.
package advertise
