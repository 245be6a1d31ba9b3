// Package wire is the p2p protocol between a service's clients and replicas, and among its replicas.
//
// # Concepts
//
// A stream begins with a small [Hello] that names a group. If the replica accepts it, the stream
// carries one [Request] and its [Response] at a time. A [Pool] opens as many streams as there are
// concurrent calls, and reuses them. A [Server] answers them.
//
// # Concurrency
//
// A Pool and a Server may be used by any task.
//
// # Errors
//
// A replica's refusal is part of its Response. Errors are those of p2p.Session and [ErrNotSent].
//
// # Limits
//
// A request has at most 5 MiB and a response 10 MiB. A Pool keeps up to 256 idle streams, and
// two for each peer once they have been idle for two seconds. A Server has its [Limits]. No idle stream keeps
// the buffer of a message over 16 KiB.
package wire
