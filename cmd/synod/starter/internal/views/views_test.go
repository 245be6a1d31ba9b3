package views

import (
	"testing"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"

	ledger "github.com/synodkit/synod/cmd/synod/starter/internal/ledger/v1"
)

// A view that allocates as much as its caller asks for lets one request end a node. This tries all views.
func TestNoNumberEndsANode(t *testing.T) {
	app := ledger.App()
	app.Views = All()
	kvledgertest.New(t, app, kvledger.Genesis{}).CheckNumbers(kvledgertest.Key(4))
}
