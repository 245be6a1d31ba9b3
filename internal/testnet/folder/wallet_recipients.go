package folder

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/synodkit/synod/internal/testnet/api"
)

// CheckRecipients refuses a draft with an address that was typed without its checksum, unless that is
// known: as a key of the wallet, or to the node n, which may be nil. A mistyped address is never known,
// and nobody could spend what it gets. The second error is that of a request.
func (w Wallet) CheckRecipients(ctx context.Context, n *api.Client, d Draft) (refusal, _ error) {
	if !w.Typed {
		return nil, nil
	}
	names := sync.OnceValue(w.Names) // reads every key
	for _, address := range w.App.WithoutChecksum(d.action, d.given) {
		known := names()[address] != ""
		if !known && n != nil {
			var err error
			if known, err = isInUse(ctx, n, address); err != nil {
				return nil, err
			}
		}
		if !known {
			return fmt.Errorf("nothing was sent: %s is not known to be in use, and 64 hexadecimal digits may hide a typing mistake: "+
				"ask its owner for the address with a checksum, which keys show prints", address), nil
		}
	}
	return nil, nil
}

// isInUse reports whether an address has a balance, has sent a transaction, or is a validator.
func isInUse(ctx context.Context, n *api.Client, address string) (bool, error) {
	account, err := n.Account(ctx, address)
	if err != nil || account.Balance > 0 || account.Next > 0 {
		return err == nil, err
	}
	seats, err := api.Get[api.Seats](ctx, n, "/validators")
	isIt := func(v api.Validator) bool { return strings.EqualFold(v.Key, address) }
	return slices.ContainsFunc(slices.Concat(seats.Validators, seats.Upcoming, seats.Former), isIt), err
}
