// Package hosttap lets a simulation turn a running replica into a faulty member.
//
// The tap travels in the context, so it reaches the replica of any protocol with signed facts, whichever
// engine or service has made it. Programs cannot set one, since this package is internal.
//
// # Concurrency
//
// A replica installs its tap without synchronization. Use one only in the simulator.
package hosttap
