// Package cometbft races a Tendermint node against CometBFT v0.40.1 and its kvstore: four validators in one process, TCP on loopback, every disk
// write synced as each of them does it, signed votes, encrypted connections, transactions of 128 bytes without signatures. It is a module of its own, since
// CometBFT needs other versions of what we need:
//
//	cd bench/cometbft && go test -run xxx -bench Race -benchtime 3x .
//
// CometBFT is tuned: no pause between blocks and none that are empty, gossip that looks for work every 2 ms, connections without a limit, pebble, an application in
// memory. Both take transactions into their pools in memory, spread over the validators, and gossip them.
//
// BenchmarkModules runs the same load on validators of consensus/bftchain, beside those of package node.
//
// docs/performance.md has the results.
package cometbft
