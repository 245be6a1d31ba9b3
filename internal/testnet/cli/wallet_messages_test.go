package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

func TestHelpInventsValuesOnlyForTheFirstAction(t *testing.T) {
	type transfer struct {
		To     sign.PublicKey
		Amount uint64
	}
	type op struct{ Send, Bond *transfer }
	u := &walletUser{T: t}
	install(u, kvledger.App[op]{Name: "two", Execute: func(*kvledger.Context, op) error { return nil }})
	require.Contains(t, u.ok("tx --help"), "tx send --from alice --to bob --amount 1 --wait")
	require.Contains(t, u.ok("tx --help"), "tx bond --from alice --to ADDRESS --amount NUMBER --wait")
	require.NotRegexp(t, `PublicKey|uint64`, u.ok("tx bond --help"))
}

func TestBalanceOfAnAddressNeedsOnlyANode(t *testing.T) {
	u := newSaltingUser(t)
	address := u.shown(u.ok(signOffline + "--to bob --amount 5")).Text("from")
	require.Contains(t, u.ok("keys show --node PORT "+address), " balance 0 ")
	u.fails("keys show --node PORT --home DIR/mistyped "+address, "--home")
	u.ok("init --out DIR/other --nodes 1")
	u.fails("keys show --node PORT --home DIR/other "+address, "another network")
}
