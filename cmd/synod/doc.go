// Command synod runs, inspects and operates a Synod network with a worthless coin. Without arguments
// it starts five Tendermint validators with stake, and prints the URL of their dashboard.
//
//	go install ./cmd/synod
//	synod                                  # until Ctrl-C
//	synod up --until-block 30 --load 50 --kill-restart --partition --json
//	synod init --out net                   # then: synod node --home net/node0
//
// It has the commands of examples/testnet, and each program runs the other's networks. Only the
// defaults for new networks differ: that program keeps those of the first release, and this one has
// the recommended ones. docs/guides/run-a-testnet.md is the manual.
package main
