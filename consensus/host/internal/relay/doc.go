// Package relay keeps the feeds from which transports read the facts to send to peers.
//
// Tendermint's released format carries a body inside its fact. For such a format the relay keeps two
// more feeds, and holds a fact back from them until its body has arrived.
//
// # Invariants
//
// [Relay.Check] verifies that only facts with bodies are held back, and only for such a format.
//
// # Concurrency
//
// A Relay belongs to one task, which is the only writer of its [Feeds].
//
// # Errors
//
// An error of Check is a bug in the host.
//
// # Limits
//
// The feeds forget old facts, whether or not they have been read. See package feed.
package relay
