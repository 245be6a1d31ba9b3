// Package nodecore lets package bftchain run the core of package node: the guard of the store, the chain,
// the pool, the proposer, the appender and the engine, without a network.
//
// Give a [Hosting] to hosted.New in place of a protocol, and then give it to [Open] with the engine. The caller
// runs the sessions of Hosting.Replica, and relays the pool's transactions.
//
// The core obeys neither ledger.Staked nor ledger.Rooted, keeps no index of transactions, and runs no attester.
//
// # Concurrency
//
// A Hosting serves one call of Open, and must not change after hosted.New.
package nodecore
