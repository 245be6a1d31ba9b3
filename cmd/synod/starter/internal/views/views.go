package views

import (
	"github.com/synodkit/synod/node/kvledger"
)

// All lists the function of each view for each version of the ledger. A new version needs new lines here.
func All() []kvledger.ViewHandler {
	return []kvledger.ViewHandler{
		Owned.Handle(1, owned),
	}
}
