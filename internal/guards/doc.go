// Package guards finds what a transport offers beyond p2p.Network: reserved places for needed peers, the
// addresses from which peers come, and the like. [Of] looks beneath all wrappers, so a program that wraps
// its network loses none of them. A transport may lack any guard, which then does nothing.
//
// The methods are those of p2p/libp2p's Network, which describes them and is checked against [All]. ID is
// always p2p.PeerID. It is a type parameter because p2p/libp2p and p2p/mesh stand directly above p2p.
//
// An [AcceptGate] keeps two tasks from taking each other's streams.
//
// A test's wrapper that fakes a guard must return itself from Transport.
//
// # Concurrency
//
// Every method may be called by any goroutine. A [Hook] is set before its network is shared.
package guards
