// Package rpc serves CometBFT's RPC for an ABCI node. The reference is docs/abci-rpc.md.
//
// A [Server] reads the chain, and changes it only by giving transactions to the pool and evidence to
// [Config.Accuse]. Its event index and its subscriptions follow the block store, so no client delays a
// block. The README of package abci lists the limits.
package rpc
