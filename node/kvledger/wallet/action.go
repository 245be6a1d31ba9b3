package wallet

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/node/kvledger/internal/order"
	"github.com/synodkit/synod/node/kvledger/internal/txformat"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// Action is one kind of transaction. A is a struct with the same fields as the application's arguments
// of that action. A node refuses a transaction with other fields. Its route /ledger lists the actions.
type Action[A any] struct {
	// Name is the action's name in the tx command, such as "send".
	Name string
	// Versions lists the versions of the application for which the wallet may sign. An upgrade can give
	// the same arguments another meaning, so the wallet signs for no other version.
	Versions []uint32
}

// newOrder returns the order for the arguments that args points to.
func newOrder(name string, versions []uint32, e Envelope, args any) (order.Order, error) {
	if name == "" || len(versions) == 0 {
		return order.Order{}, errors.New("wallet: an Action needs a Name and Versions")
	}
	encoded, err := valuecodec.Marshal(args)
	if err != nil {
		return order.Order{}, fmt.Errorf("wallet: the arguments of %s: %w", name, err)
	}
	return order.Order{
		Envelope: txformat.Envelope{Genesis: e.Genesis, Key: e.Key, Fee: e.Fee, Budget: e.Budget, Expires: e.Expires},
		Version:  versions[0],
		SignFor: func(version uint32, e txformat.Envelope) ([]byte, error) {
			if !slices.Contains(versions, version) {
				return nil, fmt.Errorf("wallet: the chain runs version %d, but Action.Versions of %s is %v", version, name, versions)
			}
			return txformat.Sign(e, version, name, encoded), nil
		},
	}, nil
}
