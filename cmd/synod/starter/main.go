package main

import (
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/recommended"

	ledger "github.com/synodkit/synod/cmd/synod/starter/internal/ledger/v1"
)

// recommended.Apply adds encrypted account keys, and addresses with a checksum.
func main() {
	app := ledger.App()
	testnet.Main(recommended.Apply(app.SpecFrom(app.Version)))
}
