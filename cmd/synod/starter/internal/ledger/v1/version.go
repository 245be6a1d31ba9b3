package ledger

import (
	"github.com/synodkit/synod/node/kvledger"
)

// setVersion sets all that a copy of this package must not keep: Version, Previous, Migrate and UpgradeAt.
func setVersion(app *kvledger.App[Op]) {
	app.Version = 1
}
