// Package timeline records what a node does at each height, for as long as somebody asks.
//
// A [Recorder] listens to the rule table, the consensus host and chain selection. It knows no
// protocol. A step belongs to the height after the node's tip, so in a pipelined protocol a height
// shows the messages that led to its block, whichever blocks they name.
//
// # Concurrency
//
// A Recorder is safe for concurrent use, and has no task of its own.
//
// # Limits
//
// Recording begins with [Recorder.Read]. The first event that comes a minute after the last Read ends
// it and frees the memory. While it is off, an event costs one atomic load. A recorder keeps 256
// heights, 20,000 steps in all, and 1,024 per height: the first half and the newest.
package timeline
