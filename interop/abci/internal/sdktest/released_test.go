package sdktest

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"
)

var released = flag.String("released", "", "the directory of a release's synod-abci")

// A release writes the homes, and its nodes are upgraded one at a time. Each of the two validators is
// needed for a block, so both versions vote together.
func TestReleasedHomes(t *testing.T) {
	if *released == "" {
		t.Skip("run bash .ci/compat sdk")
	}
	old := *released + "/synod-abci"
	all, flags := newMachines(t, 2)
	run(t, old, append([]string{"init", "--validators", "2"}, flags...)...)
	for _, m := range all {
		m.edit("genesis.json", map[string]string{`"vote_extensions_enable_height": `: `"2"`})
		m.startWith(old, nil)
	}
	for _, m := range all {
		m.node.expect("height=3 ")
	}
	hash := sendAndQuery(t, all[0], all[1])
	stored := all[1].cli("query", "tx", hash)
	payee := all[1].account().Address

	for _, m := range all {
		m.stop()
		m.start(nil)
		m.node.expect("committed")
		require.JSONEq(t, stored, m.cli("query", "tx", hash))
		require.Contains(t, m.cli("query", "txs", "--query", "transfer.recipient='"+payee+"'"), hash)
		all[0].transact("bank", "send", "validator", payee, "1stake")
	}
	for _, m := range all {
		m.rest("bank/v1beta1/balances/"+payee, `"999000000007"`)
	}
}
