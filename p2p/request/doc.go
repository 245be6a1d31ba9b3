// Package request makes a protocol of a question's and an answer's type: one peer asks, the other answers, for as long as they like. Take it where a
// table of its own would say no more than that. What is answered again and again as things change is to be followed (packages facts and
// chainsync), not asked for.
//
// # Concepts
//
//	Idle  (initiator)  Question -> Asked;  Done -> Done
//	Asked (responder)  Answer -> Idle
//
// A [Kind] names the two types and their limits; its table, messages and both sides follow. One question is under way a session; a peer may have several
// sessions, as far as its network lets it. Behind mesh.Run it has one, unless mesh.Session.ServeMax allows more.
//
// # Concurrency
//
// An [Asker] belongs to one task, which waits for each answer. reply runs on the task of its Serve, for several peers at once, and has the time that the Kind
// gives.
//
// # Errors
//
// Those of p2p.Session.
//
// # Limits
//
// Those of the Kind; the values are decoded with the limits of package chain, so that a list holds at most 65,536 elements: check what is less. A session that
// does not ask may rest for ever (package keepalive tells whether the peer lives).
package request
