// Package transports has only tests. They run the same scripts on whole connections of the simulator,
// TCP, QUIC and a shared libp2p host, so that a program which works on one works on the others.
// Package p2ptest has the cases for a single stream.
//
// # Concurrency
//
// The scripts on TCP run in parallel, since they wait in real time. All others run in virtual time.
//
// # Errors
//
// A failure names the network and the step.
package transports
