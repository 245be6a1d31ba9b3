package sdktest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/rpc/client/http"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var released = flag.String("released", "", "the directory of a release's synod-abci and sdkapp")

func TestReleasedHomes(t *testing.T) {
	if *released == "" {
		t.Skip("run bash .ci/compat sdk")
	}
	for _, protocol := range []string{"tendermint", "jolteon"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			all := upgradeReleasedHomes(t, protocol)
			switchRules(t, all)
			addIBC(t, all)
		})
	}
}

// A release writes the homes, and its nodes and applications are upgraded one at a time. Each of the
// two validators is needed for a block, so both versions vote together and must agree on the app hash.
func upgradeReleasedHomes(t *testing.T, protocol string) []*machine {
	all, flags := newMachines(t, 2)
	flags = append(flags, "--binary", *released+"/sdkapp", "--validators", "2", "--consensus", protocol)
	run(t, *released+"/synod-abci", append([]string{"init"}, flags...)...)
	run(t, program("sdkapp"), "genesis", "validate", "--home", all[0].home)
	for _, m := range all {
		m.edit("genesis.json", map[string]string{
			`"vote_extensions_enable_height": `: `"2"`, `"voting_period": `: `"2s"`, `"expedited_voting_period": `: `"1s"`,
		})
		m.startWith(*released, nil)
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
	return all
}

// switchRules also empties one application, which then replays the release's genesis and blocks.
func switchRules(t *testing.T, all []*machine) {
	for i, m := range all {
		require.Error(t, m.checkCommit(), "the rules have switched without a quorum")
		m.stop()
		if i == 0 {
			require.NoError(t, os.RemoveAll(filepath.Join(m.home, "data", "application.db")))
		}
		m.start(nil, "--rules", "2")
		m.node.expect("committed")
		m.awaitBlocks(2)
	}
	for _, m := range all {
		eventually(t, func(t *assert.CollectT) { require.NoError(t, m.checkCommit()) })
	}
}

// checkCommit returns an error unless the last commit is for the hash of CometBFT's header.
func (m *machine) checkCommit() error {
	client, err := http.New("http://" + m.address(1))
	if err != nil {
		return err
	}
	last, err := client.Commit(m.t.Context(), nil)
	if err != nil {
		return err
	}
	return last.ValidateBasic(last.ChainID)
}

func addIBC(t *testing.T, all []*machine) {
	height := proposeUpgrade(t, all[0], "add-ibc")
	comet := startComet(t, "comet-1")
	restartForUpgrade(t, "add-ibc", all, func(m *machine) { m.start([]string{"SDKAPP_UPGRADE=add-ibc"}) })
	all[0].node.expect(fmt.Sprintf("height=%d ", height+1))
	all[0].stop()
	all[0].start(nil) // the application remembers that it has IBC
	all[0].awaitBlocks(1)

	r := openChannel(t, all[0], comet)
	sendStake(r, all[0], comet)
	returnVouchers(r, comet, all[0])
}
