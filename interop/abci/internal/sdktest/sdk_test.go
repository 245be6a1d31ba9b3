package sdktest

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestUpOnJolteon(t *testing.T) {
	all, flags := newMachines(t, 4)
	flags = append([]string{"up", "--consensus", "jolteon"}, flags...)
	up := spawn(t, nil, program("synod-abci"), flags...)
	up.expect("the network is up")
	hash := sendAndQuery(t, all[0], all[3])
	useCosmJS(t, all[1])
	up.stop()
	for offset := range 5 {
		_, err := net.Dial("tcp", all[0].address(offset))
		require.Error(t, err, "a process is left")
	}
	spawn(t, nil, program("synod-abci"), flags...).expect("the network is up")
	require.Contains(t, all[2].cli("query", "tx", hash), "MsgSend")
}

func TestLifeOfAChainOnTendermint(t *testing.T) { liveThroughAnUpgrade(t) }

// With the options, the new release exits if it gets any call of consensus before its migration.
func TestLifeOfAChainWithTheOptionsOfProduction(t *testing.T) {
	t.Setenv("SDKAPP_OPTIONS", "1")
	liveThroughAnUpgrade(t)
}

func liveThroughAnUpgrade(t *testing.T) {
	all, flags := newMachines(t, 6)
	run(t, program("synod-abci"), append([]string{"init", "--validators", "4", "--full-nodes", "2"}, flags...)...)
	for _, m := range all {
		m.edit("genesis.json", map[string]string{
			`"signed_blocks_window": `: `"20"`, `"min_signed_per_window": `: `"0.4"`, `"vote_extensions_enable_height": `: `"2"`,
			`"voting_period": `: `"2s"`, `"expedited_voting_period": `: `"1s"`,
		})
	}
	first, whale, stopped, sentry, joiner := all[0], all[1], all[3], all[4], all[5]
	sentry.edit("app.toml", map[string]string{"snapshot-interval = ": "10"})
	for _, m := range all[:5] {
		m.start(nil)
	}
	for _, m := range all[:5] {
		m.node.expect("height=3 ")
	}
	sendAndQuery(t, first, whale)
	useCosmJS(t, first)

	t.Log("a delegation gives one validator more than a third of the power, and earns rewards")
	whale.transact("staking", "delegate", whale.operator(), "1500000000stake")
	first.rest(latestValidators, `"voting_power":"250\d"`)
	first.rest("distribution/v1beta1/delegators/"+whale.account().Address+"/rewards", `"amount":"[1-9]`)

	t.Log("a stopped validator is jailed and slashed, and no other")
	stopped.stop()
	height := proposeUpgrade(t, whale, "v2")
	first.rest("staking/v1beta1/validators/"+stopped.operator(), `"jailed":true.*"tokens":"99\d{7}"`)
	first.rest(latestValidators, `"total":"3"`)

	t.Log("the chain stops for the upgrade, and a faulty release halts it")
	good := []string{"SDKAPP_UPGRADE=v2"}
	restartForUpgrade(t, "v2", []*machine{first, all[2], sentry, whale}, func(m *machine) {
		if m == whale {
			m.start(append(good, "SDKAPP_FAULTY=1"))
		} else {
			m.start(good)
		}
	})
	whale.node.expect(fmt.Sprintf("no block after %d .* the results differ", height))

	t.Log("a rollback undoes that release")
	whale.stop()
	require.Contains(t, run(t, program("synod-abci"), "rollback", "--home", whale.home, "--binary", program("sdkapp")), fmt.Sprintf("block %d,", height-1))
	require.NoDirExists(t, filepath.Join(whale.home, "data", "state.db"))
	whale.start(good)
	whale.node.expect("replacing the unconfirmed results")
	first.rest("upgrade/v1beta1/applied_plan/v2", fmt.Sprintf(`"height":"%d"`, height))

	t.Log("a node that reaches only the sentry joins by state sync")
	sentry.node.expect(fmt.Sprintf("height=%d ", height+3))
	joiner.start(good, "--state-sync", "--peers", sentry.peerAddress())
	joiner.node.expect("committed")
	require.NotContains(t, read(t, joiner.node.log), "height=1 ")
	joiner.rest("tx/v1beta1/txs/"+first.transact("bank", "send", "validator", whale.account().Address, "1stake"), "MsgSend")
}

// sendAndQuery sends through one node and reads from another. It returns the transaction's hash.
func sendAndQuery(t *testing.T, from, other *machine) string {
	to := other.account().Address
	hash, search := from.transact("bank", "send", "validator", to, "5stake"), fmt.Sprintf("transfer.recipient='%s'", to)
	other.rest("bank/v1beta1/balances/"+to, `"999000000005"`)
	other.rest("tx/v1beta1/txs/"+hash, "MsgSend")
	other.rest("tx/v1beta1/txs?query="+url.QueryEscape(search), hash)
	other.rest(latestBlock, "BLOCK_ID_FLAG_COMMIT")
	require.Contains(t, other.cli("query", "tx", hash), to)
	require.Contains(t, other.cli("query", "txs", "--query", search), hash)
	require.Contains(t, other.cli("query", "bank", "balances", to), "999000000005")
	return hash
}

func useCosmJS(t *testing.T, m *machine) {
	t.Setenv("MNEMONIC", m.account().Mnemonic)
	t.Log(run(t, "node", program("cosmjs/check.cjs"), "http://"+m.address(1)))
}

// proposeUpgrade returns the upgrade's height, at which the sentry also takes a snapshot. The vote is
// in the proposal's transaction, so that it cannot miss the voting period.
func proposeUpgrade(t *testing.T, m *machine, name string) int {
	authority := m.rest("upgrade/v1beta1/authority", `"address":"(\w+)"`)
	height := m.height()/10*10 + 80
	unsigned := tempFile(t, fmt.Sprintf(`{"auth_info": {"fee": {"gas_limit": "1000000"}}, "body": {"messages": [
		{"@type": "/cosmos.gov.v1.MsgSubmitProposal", "proposer": %[1]q, "title": %[2]q, "summary": %[2]q,
			"initial_deposit": [{"denom": "stake", "amount": "10000000"}], "messages": [
			{"@type": "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade", "authority": %[3]q, "plan": {"name": %[2]q, "height": "%[4]d"}}]},
		{"@type": "/cosmos.gov.v1.MsgVote", "voter": %[1]q, "proposal_id": "1", "option": "VOTE_OPTION_YES"}]}}`,
		m.account().Address, name, authority, height))
	signed := tempFile(t, m.cli("tx", "sign", unsigned, "--from", "validator"))
	m.awaitTx(m.cli("tx", "broadcast", signed))
	return height
}

// restartForUpgrade takes the machines in the order in which they stop, because a node may learn of
// the decision only from one that has upgraded.
func restartForUpgrade(t *testing.T, name string, all []*machine, start func(*machine)) {
	for running := slices.Clone(all); len(running) > 0; {
		var i int
		require.Eventually(t, func() bool {
			i = slices.IndexFunc(running, func(m *machine) bool { return m.node.ended.Err() != nil })
			return i >= 0
		}, 3*patience, 100*time.Millisecond)
		m := running[i]
		running = slices.Delete(running, i, i+1)
		m.app.expect(`UPGRADE .*` + name + `.* NEEDED`)
		m.stop()
		start(m)
	}
}
