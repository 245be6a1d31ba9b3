package testnet_test

import (
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/recommended"
)

// A new program completes its ledger, and adds encrypted keys and addresses with a checksum.
func ExampleMain_recommended() {
	protocols := builtin.Catalog // or a function that appends your own
	ledger := core.Spec()
	ledger.Protocols = protocols()
	testnet.Main(recommended.Apply(ledger))
}
