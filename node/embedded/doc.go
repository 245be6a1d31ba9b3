// Package embedded runs a chain node inside your own program, with what it needs in production.
// [Start] opens the store, refuses one that was emptied or replaced by an older copy, logs the node's
// conditions, such as a lost quorum or a nearly full disk, and exports its metrics. It makes a libp2p
// host, unless you give it a network. The ledger and the consensus engine are yours. Of all this,
// node.Start alone only refuses an emptied or older Pebble store.
//
// # Concurrency
//
// The node runs until its scope ends. Then the node stops first, the store's last generation is
// recorded, and the store is closed last. With registry.WithOrderedStop, the node keeps making blocks until
// everything that was started after it has ended, such as a server that finishes its requests.
//
// # Errors
//
// Start returns the errors of node.Start and pebble.Open. For a store that has lost data it returns
// recovery.ErrStale: put the newest store back, or follow package node/recovery, with the generation
// file as its Config.GuardFile. If the store fails later, the node stops and its scope ends with
// store.ErrFailed and the remedy.
//
// # Limits
//
// An older copy of the whole directory goes unnoticed, unless Config.GenerationFile is elsewhere. The
// package serves no HTTP: use Node.Health for a readiness probe, or package node/testnet for a whole program.
package embedded
