package sdktest

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/rpc/client/http"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

var (
	released = flag.String("released", "", "the directory of a release's synod-abci and sdkapp")
	source   = recordingtest.Flags(flag.CommandLine)
	_        = flag.Bool("long", false, "has no effect; .ci/compat gives its flags to all parts")
)

const releasedValidators = 2

func TestReleasedHomes(t *testing.T) {
	if *released == "" && source.From == "" {
		t.Skip("run bash .ci/compat sdk")
	}
	for _, protocol := range []string{"tendermint", "jolteon"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			site, stored := recordingtest.Written(t, source, 10*releasedValidators, func(site recordingtest.Site) storedHomes {
				return storeHomes(t, site, protocol)
			})
			all := machinesAt(t, site)
			upgradeHomes(t, all, stored)
			all[0].restart(true)
			awaitSignedHeaders(t, all)              // a chain with older rules has switched by itself
			if !stored.HasIBC && !testing.Short() { // the upgrade and its relayer take a minute
				addIBC(t, all)
			}
		})
	}
}

func machinesAt(t *testing.T, site recordingtest.Site) (all []*machine) {
	for i := range releasedValidators {
		all = append(all, &machine{t: t, home: filepath.Join(site.Dir, fmt.Sprint("node", i)), port: site.Port + 10*i})
	}
	return all
}

// storedHomes describes a chain with one payment.
type storedHomes struct {
	Hash, Tx string
	HasIBC   bool // from its genesis on, and so also version 2 of the rules
}

func storeHomes(t *testing.T, site recordingtest.Site, protocol string) storedHomes {
	run(t, *released+"/synod-abci", "init", "--home", site.Dir, "--port", fmt.Sprint(site.Port),
		"--binary", *released+"/sdkapp", "--validators", fmt.Sprint(releasedValidators), "--consensus", protocol)
	all := machinesAt(t, site)
	for _, m := range all {
		m.edit("genesis.json", map[string]string{
			`"vote_extensions_enable_height": `: `"2"`, `"voting_period": `: `"2s"`, `"expedited_voting_period": `: `"1s"`,
		})
		m.startWith(*released, nil)
		defer m.stop()
	}
	for _, m := range all {
		m.node.expect("height=3 ")
	}
	hash := sendAndQuery(t, all[0], all[1])
	genesis := read(t, filepath.Join(all[0].home, "config", "genesis.json"))
	return storedHomes{hash, all[1].cli("query", "tx", hash), strings.Contains(genesis, `"ibc":`)}
}

// upgradeHomes upgrades the nodes and applications one at a time. Each of the two validators is needed
// for a block, so a live release votes together with today's programs and must agree on the app hash.
func upgradeHomes(t *testing.T, all []*machine, stored storedHomes) {
	run(t, program("sdkapp"), "genesis", "validate", "--home", all[0].home)
	for _, m := range all {
		m.startWith(cmp.Or(*released, *programs), nil)
	}
	for _, m := range all {
		m.awaitBlocks(1)
	}
	payee := all[1].account().Address
	for _, m := range all {
		m.stop()
		m.start(nil)
		m.node.expect("committed")
		require.JSONEq(t, stored.Tx, m.cli("query", "tx", stored.Hash))
		require.Contains(t, m.cli("query", "txs", "--query", "transfer.recipient='"+payee+"'"), stored.Hash)
		all[0].transact("bank", "send", "validator", payee, "1stake")
	}
	for _, m := range all {
		m.rest("bank/v1beta1/balances/"+payee, `"999000000007"`)
	}
}

// restart returns once the machine makes blocks again. With replay it empties the application, which
// then executes the release's genesis and blocks.
func (m *machine) restart(replay bool) {
	m.stop()
	if replay {
		require.NoError(m.t, os.RemoveAll(filepath.Join(m.home, "data", "application.db")))
	}
	m.start(nil)
	m.node.expect("committed")
	m.awaitBlocks(2)
}

func awaitSignedHeaders(t *testing.T, all []*machine) {
	for _, m := range all {
		eventually(t, func(t *assert.CollectT) { require.NoError(t, m.checkCommit()) })
	}
}

// checkCommit returns an error unless the last commit is for the hash of CometBFT's header.
func (m *machine) checkCommit() error {
	client, err := http.New("http://"+m.address(1), "/websocket")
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
