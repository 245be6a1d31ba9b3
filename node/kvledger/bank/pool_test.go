package bank_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
)

// These are keys of the state. Running chains lose their balances if one changes.
func TestPortablePoolNames(t *testing.T) {
	for name, want := range map[string]bank.Pool{
		"acme": "vaults/acme", "": "vaults/", "staked": "vaults/staked", "a/b/": "vaults/a%2Fb%2F", "a%2Fb%": "vaults/a%252Fb%25",
		"Ä b?\x00\xff": "vaults/Ä b?\x00\xff",
	} {
		require.Equal(t, want, vaults.For(name))
	}
	require.EqualValues(t, "vaults/a%2F/escrow", vaults.For("a/").For("escrow"))
}

func TestNoTwoNamesShareAPool(t *testing.T) {
	names := []string{""}
	for i := 0; len(names[i]) < 3; i++ {
		for _, c := range "/%25F" {
			names = append(names, names[i]+string(c))
		}
	}
	names = append(names, "fees", "staked", "vaults")
	seen := map[bank.Pool]bool{}
	add := func(p bank.Pool) {
		if seen[p] {
			t.Fatalf("two ways lead to the pool %q", p)
		}
		seen[p] = true
	}
	for _, family := range []bank.Pool{"", vaults, bank.Fees, staking.Staked} {
		add(family)
		for _, name := range names {
			add(family.For(name))
			for _, inner := range names {
				add(family.For(name).For(inner))
			}
		}
	}
}
