package sdktest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// voucher is the denomination of the other chain's stake.
var voucher = fmt.Sprintf("ibc/%X", sha256.Sum256([]byte("transfer/channel-0/stake")))

// startComet runs a chain of one validator on the CometBFT that the SDK embeds.
func startComet(t *testing.T, chainID string) *machine {
	all, flags := newMachines(t, 1)
	run(t, program("synod-abci"), append([]string{"init", "--validators", "1", "--chain-id", chainID}, flags...)...)
	m := all[0]
	m.isComet = true
	m.edit("config.toml", map[string]string{"\ntimeout_commit = ": `"300ms"`, "\npprof_laddr = ": `""`, "\npex = ": "false"})
	m.app = spawn(t, nil, program("sdkapp"), "start", "--home", m.home)
	m.awaitBlocks(1)
	require.Regexp(t, `"version":"0\.38\.\d+"`, m.cli("status"))
	return m
}

// relayer runs the commands of @confio/relayer between one node of each of two chains.
type relayer struct {
	t    *testing.T
	home string
	ends []*machine
}

// openChannel creates clients, a connection and channel-0. It writes the relayer's files itself,
// because ibc-setup init would download a list of public chains.
func openChannel(t *testing.T, a, b *machine) relayer {
	r := relayer{t, t.TempDir(), []*machine{a, b}}
	key := decode[account](t, a.cli("keys", "add", "relayer"))
	registry := "version: 1\nchains:\n"
	for i, m := range r.ends {
		m.transact("bank", "send", "validator", key.Address, "1000000stake")
		registry += fmt.Sprintf(`  chain%d: {chain_id: %s, rpc: ["http://%s"], prefix: cosmos, gas_price: 0.01stake,
    estimated_block_time: 200, estimated_indexer_time: 0}
`, i, m.rest(latestBlock, `"chain_id":"(.+?)"`), m.address(1))
	}
	require.NoError(t, os.WriteFile(filepath.Join(r.home, "registry.yaml"), []byte(registry), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(r.home, "app.yaml"), []byte("src: chain0\ndest: chain1\nmnemonic: "+key.Mnemonic), 0o600))
	r.run("Created channel", "ibc-setup", "ics20")
	return r
}

// run judges by the output, because the commands exit with status 0 after an error.
func (r relayer) run(want, command string, args ...string) {
	r.t.Helper()
	script := []string{"--require", program("cosmjs/relayer-ibc-go-v10.cjs"), program("cosmjs/node_modules/.bin/" + command)}
	p := spawn(r.t, []string{"NODE_ENV=production"}, "node", append(append(script, args...), "--home", r.home)...)
	p.awaitEnd()
	output := read(r.t, p.log)
	require.NotContains(r.t, output, "error")
	require.Contains(r.t, output, want)
}

// relay makes one pass, which must settle every packet. Retries would hide a node's wrong answer.
func (r relayer) relay() {
	r.t.Helper()
	r.run("Quitting after one run", "ibc-relayer", "start", "--once")
	for _, m := range r.ends {
		require.Contains(r.t, m.cli("query", "ibc", "channel", "packet-commitments", "transfer", "channel-0"), `"commitments":[]`)
	}
}

func (m *machine) transfer(to *machine, amount int64, denom string, flags ...string) {
	m.t.Helper()
	m.transact(append([]string{"ibc-transfer", "transfer", "transfer", "channel-0", to.account().Address, fmt.Sprint(amount, denom)}, flags...)...)
}

func (m *machine) balance(denom string) int64 {
	m.t.Helper()
	return decode[int64](m.t, m.rest("bank/v1beta1/balances/"+m.account().Address+"/by_denom?denom="+denom, `"amount":"(\d+)"`))
}
