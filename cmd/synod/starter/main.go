package main

import (
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/recommended"
)

// Without recommended.Apply, the chain would ignore its stake, and its signer would serve old copies of a node.
func main() {
	app := App()
	testnet.Main(recommended.Apply(app.SpecFrom(app.Version)))
}
