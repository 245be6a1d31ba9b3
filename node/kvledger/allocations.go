package kvledger

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger/internal/allocation"
)

// Allocation is a holder's first balance, in the token's smallest unit.
type Allocation struct {
	Holder sign.PublicKey
	Amount uint64
}

// Allocations are the first balances of a chain, and the first owners of its validators.
type Allocations struct {
	Balances []Allocation // in the order of the file
	owners   map[sign.PublicKey]sign.PublicKey
	ignored  []string // the file's other columns, quoted
}

// Owner returns the account that owns a validator of the genesis.
func (a Allocations) Owner(validator sign.PublicKey) sign.PublicKey { return a.owners[validator] }

// Allocations reads Data as a JSON or CSV file of balances and owners, for App.Init. An error names
// its place in the file. docs/guides/genesis-file.md gives the formats. Only if Data is empty does
// each of Accounts get testFunds.
//
// A file names the owners of all validators or of none. In the second case the first of Accounts
// owns those that are not among Accounts, and the others own themselves.
func (g Genesis) Allocations(c *Context, testFunds uint64) (Allocations, error) {
	var a Allocations
	var validators []sign.PublicKey
	for _, v := range c.Validators() {
		validators = append(validators, v.Key)
	}
	add := func(holder sign.PublicKey, amount uint64) {
		a.Balances = append(a.Balances, Allocation{holder, amount})
	}
	if len(g.Data) == 0 {
		for _, account := range g.Accounts {
			add(account, testFunds)
		}
	} else {
		content, err := allocation.Read(g.Data, validators, add)
		if err != nil {
			return Allocations{}, fmt.Errorf("the genesis data: %w", err)
		}
		a.owners = content.Owners
		a.ignored = content.Ignored
		if c.draft.onAllocations != nil {
			c.draft.onAllocations(a)
		}
	}
	if len(a.owners) == 0 {
		a.owners = g.defaultOwners(validators)
	}
	return a, nil
}

func (g Genesis) defaultOwners(validators []sign.PublicKey) map[sign.PublicKey]sign.PublicKey {
	owners := map[sign.PublicKey]sign.PublicKey{}
	for _, v := range validators {
		owners[v] = v
		if len(g.Accounts) > 0 && !slices.Contains(g.Accounts, v) {
			owners[v] = g.Accounts[0]
		}
	}
	return owners
}
