// Package udptest carries the QUIC packets of libp2p hosts in memory, with latency, loss and
// partitions. It opens no socket, so the hosts can run in the virtual time of testing/synctest.
//
// # Concurrency
//
// A [Network] is safe for concurrent use. It must be made, used and closed in one bubble.
//
// # Limits
//
// It carries only datagrams, so TCP cannot run on it. There are at most 254 hosts, each with a link
// of 100 Mbit/s.
package udptest
