// Command pow is a proof-of-work node that is built from stm, registry, mempool, chainsel and p2p,
// without package node. Its ledger is a list of distinct words.
//
//	go run ./examples/pow [-key FILE] [-dir DIRECTORY] [-listen ADDRESS] [-dial ADDRESS] [WORD...]
//
// The work is trivial, so the chain protects nothing. docs/guides/build-a-node-from-modules.md explains the code.
package main
