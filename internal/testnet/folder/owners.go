package folder

import (
	"encoding/json"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/genesistap"
)

// Owners maps the voting keys of a genesis to the accounts that own their validators.
type Owners map[sign.PublicKey]sign.PublicKey

// reader returns a function that fills o from the table of package staking, or nil if o is nil.
func (o Owners) reader(g chain.Genesis) func(genesistap.Query) {
	if o == nil {
		return nil
	}
	return func(query genesistap.Query) {
		for _, v := range ledger.GenesisEpoch(g).Validators {
			value, _, _ := query("staking.validators/" + v.Key.String()) // a chain without stake has no owners
			var record struct{ Owner *sign.PublicKey }
			if json.Unmarshal([]byte(value), &record) == nil && record.Owner != nil {
				o[v.Key] = *record.Owner
			}
		}
	}
}
