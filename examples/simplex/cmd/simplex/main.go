package main

import (
	"example.com/simplex"
	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node/testnet"
)

func protocols() catalog.Catalog {
	entry := catalog.Of(simplex.Protocol(), "notarize or nullify, then finalize", assure.Of(simplex.Spec()).Check)
	return append(builtin.Catalog(), entry)
}

func main() {
	ledger := core.Spec()
	ledger.Protocols = protocols()
	testnet.Main(ledger)
}
