// Command synod runs, inspects and operates the proof-of-stake chain of examples/stake. Without
// arguments it starts five Tendermint validators, and prints the URL of their dashboard.
//
//	go install ./cmd/synod
//	synod                                  # until Ctrl-C
//	synod up --until-block 30 --load 50 --kill-restart --partition --json
//	synod init --out net                   # then: synod node --home net/node0
//	synod new mychain                      # a project with a chain of your own, copied from ./starter
//
// examples/testnet has the same commands for the coin. docs/guides/run-a-testnet.md is the manual.
package main
