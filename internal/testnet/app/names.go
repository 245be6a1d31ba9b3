package app

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/testnet/spec"
)

// CheckActionWithNames is CheckAction for text fields in which the name of a key may stand for an
// address, as in a list in JSON. addressOf gets each such text but a key in hexadecimal.
func (a *App) CheckActionWithNames(action spec.Action, given spec.Args, addressOf spec.AddressReplacer) (spec.Args, error) {
	args, err := a.CheckArgs(action.Fields, given) // the ledger expects a value for each field
	if err != nil || action.ReplaceAddresses == nil {
		return args, err
	}
	args, err = action.ReplaceAddresses(args, func(text string) (string, error) {
		// A ledger may read such a key here, in either case of letters, even if its addresses have another form.
		if new(sign.PublicKey).UnmarshalText([]byte(text)) == nil {
			return text, nil
		}
		return addressOf(text)
	})
	if err != nil {
		return nil, err
	}
	return a.CheckAction(action, args)
}
