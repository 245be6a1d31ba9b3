// Package etcdraft tests that etcd's unmodified RawNode runs on package p2p/machine, on libp2p and
// under package sim/campaign. It exports nothing: copy replica_test.go to start your own.
//
// # Randomness
//
// RawNode draws its election timeout from crypto/rand, which no seed controls. That number is read only
// when a follower or candidate ticks. The replica therefore passes ticks only to a leader, counts the
// others itself, and calls Campaign after a timeout that it draws from env.Rand. A test checks that a
// seed then repeats exactly, and that it does not with RawNode's own timer.
//
// # Limits
//
// The replica has fixed members and never compacts its log.
package etcdraft
