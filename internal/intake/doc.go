// Package intake hands fetched blocks to a chainsel.Chain, for the relay and for package node.
//
// The chain takes nothing from its queue while it syncs a move to the disk. A session that waited for
// each block would therefore pay one sync per block. A session that never waited would fill the queue,
// and the node's own blocks would wait for room. So a session waits once per share of the queue.
package intake
