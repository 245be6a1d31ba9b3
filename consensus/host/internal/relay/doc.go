// Package relay keeps the feed from which transports read the facts to send to peers.
//
// # Concurrency
//
// A Relay belongs to one task, which is the only writer of its feed.
//
// # Errors
//
// Nothing here fails.
//
// # Limits
//
// The feed forgets old facts, whether or not they have been read. See package feed.
package relay
