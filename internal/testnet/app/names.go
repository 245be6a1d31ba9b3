package app

import "github.com/synodkit/synod/node/testnet/spec"

// CheckActionWithNames is CheckAction for text fields in which the name of a key may stand for an
// address, as in a list in JSON. addressOf gets each such text but a key in hexadecimal.
func (a *App) CheckActionWithNames(action spec.Action, given spec.Args, addressOf spec.AddressReplacer) (spec.Args, error) {
	args, err := a.CheckArgs(action.Fields, given) // the ledger expects a value for each field
	if err != nil || action.ReplaceAddresses == nil {
		return args, err
	}
	args, err = action.ReplaceAddresses(args, func(text string) (string, error) {
		if _, isKey := a.keyOf(text); isKey { // a ledger may take upper-case digits here
			return text, nil
		}
		return addressOf(text)
	})
	if err != nil {
		return nil, err
	}
	return a.CheckAction(action, args)
}
