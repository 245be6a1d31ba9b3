package sdktest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var control = flag.Bool("control", false, "also relay between two CometBFT chains")

// If this fails too, the fault is in the relayer or the application.
func TestIBCWithoutSynod(t *testing.T) {
	if !*control {
		t.Skip("run bash .ci/cosmos -control")
	}
	a := startComet(t, "first-1")
	b := startComet(t, "second-1")
	r := openChannel(t, a, b)
	sendStake(r, a, b)
	returnVouchers(r, b, a)
	timeOut(r, a, b)
}

func TestIBCOnTendermint(t *testing.T) { testIBC(t, "tendermint", 0) }

func TestIBCOnJolteon(t *testing.T) { testIBC(t, "jolteon", 2) }

// The relayer uses a full node, which later becomes a validator.
func testIBC(t *testing.T, protocol string, extensionsFrom int) {
	all, flags := newMachines(t, 4)
	run(t, program("synod-abci"), append([]string{"init", "--validators", "3", "--full-nodes", "1", "--consensus", protocol}, flags...)...)
	for _, m := range all {
		m.edit("genesis.json", map[string]string{
			`"vote_extensions_enable_height": `: fmt.Sprintf(`"%d"`, extensionsFrom),
			`"signed_blocks_window": `:          `"100000"`, // nobody is jailed
		})
		m.start(nil)
	}
	comet := startComet(t, "comet-1")
	leaver, synod := all[2], all[3]
	require.NoError(t, os.WriteFile(filepath.Join(synod.home, "account.json"), []byte(synod.cli("keys", "add", "validator")), 0o600))
	all[0].awaitBlocks(1)
	funding := all[0].transact("bank", "send", "validator", synod.account().Address, "3000000000stake")
	synod.rest("tx/v1beta1/txs/"+funding, "MsgSend")

	r := openChannel(t, synod, comet)
	sendStake(r, synod, comet)

	t.Log("a validator joins whose signature every commit needs, and another is absent")
	createValidator(synod, "2000000000stake")
	synod.rest(latestValidators, `"total":"4"`)
	synod.awaitBlocks(2) // the former set has no quorum without the leaver
	leaver.stop()
	synod.rest(latestBlock, "BLOCK_ID_FLAG_ABSENT")
	returnVouchers(r, comet, synod)

	t.Log("the absent validator leaves, and a packet times out in each direction")
	leaver.edit("client.toml", map[string]string{"node = ": fmt.Sprintf(`"tcp://%s"`, synod.address(1))})
	leaver.transact("staking", "unbond", leaver.operator(), "1000000000stake")
	synod.rest(latestValidators, `"total":"3"`)
	timeOut(r, synod, comet)
}

func createValidator(m *machine, stake string) {
	key := run(m.t, program("sdkapp"), "comet", "show-validator", "--home", m.home)
	file := tempFile(m.t, fmt.Sprintf(`{"pubkey": %s, "amount": %q, "moniker": "new", "min-self-delegation": "1",
		"commission-rate": "0.1", "commission-max-rate": "0.2", "commission-max-change-rate": "0.01"}`, key, stake))
	m.transact("staking", "create-validator", file)
}

const transferred int64 = 700

func sendStake(r relayer, from, to *machine) {
	before := from.balance("stake")
	from.transfer(to, transferred, "stake")
	r.relay()
	require.Equal(r.t, before-transferred, from.balance("stake"))
	require.Equal(r.t, transferred, to.balance(voucher))
}

func returnVouchers(r relayer, from, to *machine) {
	before := to.balance("stake")
	from.transfer(to, transferred, voucher)
	r.relay()
	require.Zero(r.t, from.balance(voucher))
	require.Equal(r.t, before+transferred, to.balance("stake"))
}

// timeOut sends a packet each way that expires at once. The sending chain accepts it, because its
// light client knows only an older header.
func timeOut(r relayer, a, b *machine) {
	before := map[*machine]int64{}
	for from, to := range map[*machine]*machine{a: b, b: a} {
		before[from] = from.balance("stake")
		from.transfer(to, transferred, "stake", "--packet-timeout-timestamp", "1")
		require.Equal(r.t, before[from]-transferred, from.balance("stake"))
		to.awaitTime(time.Now())
	}
	r.relay()
	for m, stake := range before {
		require.Equal(r.t, stake, m.balance("stake"))
		require.Zero(r.t, m.balance(voucher))
		require.Contains(r.t, m.cli("query", "txs", "--query", "timeout_packet.packet_src_channel='channel-0'"), "MsgTimeout")
	}
}
