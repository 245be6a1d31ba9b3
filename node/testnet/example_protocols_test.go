package testnet_test

import (
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node/testnet"
)

// A program chooses the consensus protocols that its ledger can run on.
func ExampleMain_protocols() {
	protocols := builtin.Catalog // or a function that appends your own
	ledger := core.Spec()
	ledger.Protocols = protocols()
	testnet.Main(ledger)
}
