package main

import (
	"github.com/synodkit/synod/examples/rollup/internal/checkpoint"
	"github.com/synodkit/synod/examples/rollup/internal/explorer"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

func main() { testnet.Main(program()) }

func program() spec.Ledger[kvledger.State, kvledger.Tx] {
	return app().Spec().Attach("explorer", explorer.Start).Attach("checkpoint", checkpoint.Start)
}
