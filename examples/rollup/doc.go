// Command rollup is a network of sequencers that order payments. It shows what two attachments add to
// the standard node: an indexer, two protocols and an HTTP route, which run under every command.
//
//	go run ./examples/rollup up --data-dir net
//	go run ./examples/rollup scenario examples/rollup/faults.yaml --simulate
//
// Package internal/explorer indexes the payments of each account, and serves statements. Package
// internal/checkpoint collects the sequencers' signatures of a final block. The command in client asks for
// both from outside the network, and testnet.sh does that while nodes are killed and cut off.
// docs/guides/attach-a-protocol.md explains them.
package main
