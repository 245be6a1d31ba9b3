package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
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

func TestOutcomeHasItsOwnLineOnATerminal(t *testing.T) {
	tx := api.Tx{Stage: api.Included, Final: true, Receipt: &api.Result{Failure: "refused", Reason: "closed"}}
	tx.Receipt.Events = append(tx.Receipt.Events, api.NewEvent("fee", []string{"1"}))
	require.Equal(t, tx.Hash.String()+" included: x, final\nfailed (refused): closed\n  fee [\"1\"]", txLines(tx, "x"))
	require.NotContains(t, new(program).txOutput(tx, "x"), "\n")
}
