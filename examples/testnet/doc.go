// Command testnet runs a Synod network that carries transfers of a worthless coin over real libp2p
// connections. It is package testnet applied to the coin ledger, which core.Spec describes.
//
//	go run ./examples/testnet                               # five nodes until Ctrl-C
//	go run ./examples/testnet up --until-block 30 --load 50 --kill-restart --partition --json
//	go run ./examples/testnet scenario examples/testnet/scenarios/quorum.yaml --simulate
//	go run ./examples/testnet init --out D                  # then: testnet node --home D/node0
//
// docs/guides/run-a-testnet.md describes all commands, the exit status and the JSON summary.
package main
