package main

import (
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/recommended"

	ledger "github.com/synodkit/synod/cmd/synod/starter/internal/ledger/v1"
)

// Without recommended.Apply, the chain would ignore its stake, and its signer would serve old copies of a node.
func main() {
	app := ledger.App()
	program := recommended.Apply(app.SpecFrom(app.Version))
	program.Defaults.UniqueComposeName = true // or one network's containers could replace another's
	testnet.Main(program)
}
