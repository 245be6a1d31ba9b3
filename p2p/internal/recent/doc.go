// Package recent remembers the IDs of the messages that a relaying node has had, so that it does not take
// their echoes for news.
//
// # Concurrency
//
// A value of [IDs] is immutable, so it can stand in a Var.
//
// # Limits
//
// A set grows only with the IDs that it is given, and forgets the oldest beyond its limit. It keeps half of
// each ID, which is still too long for anybody to find a message with the same half as another's.
package recent
