// Package lifechain is the ledger with which Synod runs the life-cycle campaign on itself. It has three
// releases with migrations, and a state of bounded size that depends on the order of its transactions.
// [Stake] describes examples/stake to the same campaign.
//
// # Concurrency
//
// It has no state of its own.
//
// # Errors
//
// Only changes of stake and upgrades can fail, as package kvledger describes.
//
// # Limits
//
// Any key may set its own weight and schedule an upgrade, so it is no ledger for a real network.
package lifechain
