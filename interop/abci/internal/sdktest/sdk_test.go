package sdktest

import (
	"fmt"
	"net"
	"net/url"
	"os"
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

func TestLifeOfAChainOnTendermint(t *testing.T) {
	all, flags := newMachines(t, 6)
	run(t, program("synod-abci"), append([]string{"init", "--validators", "4", "--full-nodes", "2"}, flags...)...)
	for _, m := range all {
		m.edit("genesis.json", map[string]string{
			`"signed_blocks_window": `: `"20"`, `"min_signed_per_window": `: `"0.4"`, `"vote_extensions_enable_height": `: `"2"`,
			`"voting_period": `: `"15s"`, `"expedited_voting_period": `: `"1s"`,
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
	first.rest("base/tendermint/v1beta1/validatorsets/latest", `"voting_power":"250\d"`)
	first.rest("distribution/v1beta1/delegators/"+whale.account().Address+"/rewards", `"amount":"[1-9]`)

	t.Log("a stopped validator is jailed and slashed, and no other")
	stopped.stop()
	height := proposeUpgrade(t, whale)
	first.rest("staking/v1beta1/validators/"+stopped.operator(), `"jailed":true.*"tokens":"99\d{7}"`)
	first.rest("base/tendermint/v1beta1/validatorsets/latest", `"total":"3"`)

	t.Log("the chain stops for the upgrade, and a faulty release halts it")
	running, good := []*machine{first, all[2], sentry, whale}, []string{"SDKAPP_UPGRADE=v2"}
	for len(running) > 0 { // a node may learn of the decision only from one that has upgraded
		var i int
		require.Eventually(t, func() bool {
			i = slices.IndexFunc(running, func(m *machine) bool { return m.node.ended.Err() != nil })
			return i >= 0
		}, patience, 100*time.Millisecond)
		m, release := running[i], good
		if running = slices.Delete(running, i, i+1); m == whale {
			release = append(release, "SDKAPP_FAULTY=1")
		}
		m.app.expect(`UPGRADE .*v2.* NEEDED`)
		m.stop()
		m.start(release)
	}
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
	other.rest("base/tendermint/v1beta1/blocks/latest", "BLOCK_ID_FLAG_COMMIT")
	require.Contains(t, other.cli("query", "tx", hash), to)
	require.Contains(t, other.cli("query", "txs", "--query", search), hash)
	require.Contains(t, other.cli("query", "bank", "balances", to), "999000000005")
	return hash
}

func useCosmJS(t *testing.T, m *machine) {
	t.Setenv("MNEMONIC", m.account().Mnemonic)
	t.Log(run(t, "node", program("cosmjs/check.cjs"), "http://"+m.address(1)))
}

// proposeUpgrade returns the upgrade's height, at which the sentry also takes a snapshot. The voting
// period has at most 50 blocks.
func proposeUpgrade(t *testing.T, m *machine) int {
	authority := m.rest("upgrade/v1beta1/authority", `"address":"(\w+)"`)
	height := decode[int](t, m.rest("base/tendermint/v1beta1/blocks/latest", `"height":"(\d+)"`))/10*10 + 80
	file := filepath.Join(t.TempDir(), "proposal.json")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `{"title": "v2", "summary": "v2", "deposit": "10000000stake", "messages": [
		{"@type": "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade", "authority": %q, "plan": {"name": "v2", "height": "%d"}}]}`, authority, height), 0o600))
	m.transact("gov", "submit-proposal", file)
	m.transact("gov", "vote", "1", "yes")
	return height
}
