package main

import (
	"github.com/synodkit/synod/node/testnet"

	ledger "github.com/synodkit/synod/cmd/synod/starter/internal/ledger/v1"
)

func main() {
	app := ledger.App()
	testnet.Main(app.SpecFrom(app.Version))
}
