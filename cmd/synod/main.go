package main

import (
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

func main() { testnet.Main(program()) }

// program returns examples/stake under the name synod, with the command new.
func program() spec.Ledger[kvledger.State, kvledger.Tx] {
	l := stake.AppV2().SpecFrom(2)
	l.StateOptions = kvledger.ExportedVersion // the next version has other terms, which a relaunch must not impose
	l.Name = "synod"
	l.Network = "synod-stake"
	l.Starter = starter()
	return l
}
