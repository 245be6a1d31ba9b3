// Package lifecycle simulates the whole life of a network, and judges it from the clients' side.
// Each seed draws sizes, weights and options, and then mixes faults with change: moving stake,
// joining and leaving, pruning, lost and filling disks, restores, upgrades, clock jumps and overload.
// A simulated operator does only what the manual and the nodes' own messages say.
//
// # Concurrency
//
// Several simulations run at once, so the functions of an application must share no mutable state.
//
// # Errors
//
// [Run] fails for wrong arguments, for an incomplete application, and after a campaign in which a
// run has failed. It prints each failed run with its history and a command that replays it.
//
// # Limits
//
// The simulator runs neither libp2p nor pebble, and computation takes no virtual time.
package lifecycle
