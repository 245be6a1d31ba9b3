// Package core is what every node of a testnet is, whatever world it runs in: a node.Node over the coin ledger, with the testnet's depth and limits. A real node
// (package testnet) and a simulated one (examples/simnet) give it a network, a store and a key, and no more. It starts nothing.
// [Spec] describes the same ledger to package testnet.
package core
