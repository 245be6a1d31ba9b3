package cli

import (
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// storedSpec founds chains as v0.8.0 did, on which an App without Rules has Rules 0 and takes no salt.
func storedSpec[T any](release kvledger.App[T]) spec.Ledger[kvledger.State, kvledger.Tx] {
	l := release.Spec()
	l.Genesis = func(s spec.Setup) ([]byte, error) {
		return release.Genesis(kvledger.Genesis{Accounts: s.Accounts, State: s.State, Rules0: true}), nil
	}
	return l
}
