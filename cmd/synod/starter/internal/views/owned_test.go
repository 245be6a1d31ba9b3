package views

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/registry/registrytest"

	ledger "github.com/synodkit/synod/cmd/synod/starter/internal/ledger/v1"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestOwnedListsTheNamesOfOneAccount(t *testing.T) {
	app := ledger.App()
	app.Views = All()
	c := kvledgertest.New(t, app, kvledger.Genesis{})
	claim := func(key sign.PrivateKey, name string) {
		_, err := c.Send(key, ledger.Op{Claim: &ledger.Claim{Name: name}})
		require.NoError(t, err)
	}
	alice, bob := kvledgertest.Key(4), kvledgertest.Key(5)
	claim(alice, "shop")
	claim(bob, "barn")
	claim(alice, "home")

	page, err := kvledgertest.Call(c, Owned, OwnedArgs{Owner: alice.Public()})
	require.NoError(t, err)
	require.Equal(t, OwnedPage{Names: []string{"home", "shop"}}, page)

	page, err = kvledgertest.Call(c, Owned, OwnedArgs{Owner: alice.Public(), From: "i"})
	require.NoError(t, err)
	require.Equal(t, []string{"shop"}, page.Names)
}
