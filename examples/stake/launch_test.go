//go:build wide

package stake_test

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// founder runs an application's commands in a directory of its own.
type founder struct {
	*testing.T
	app kvledger.App[stake.Op]
}

func newFounder(t *testing.T) founder {
	t.Chdir(t.TempDir())
	scratch := t.TempDir()
	t.Setenv("TMPDIR", scratch)
	t.Cleanup(func() { require.NoError(t, os.Remove(scratch), "temporary files remain") })
	return founder{t, stake.App()}
}

func (f founder) try(line string) (warnings string, err error) {
	var stderr strings.Builder
	err = testnet.Run(f.Context(), f.app.Spec(), strings.Fields(line), io.Discard, &stderr)
	return stderr.String(), err
}

func (f founder) run(line string) (warnings string) {
	warnings, err := f.try(line)
	require.NoError(f, err, line)
	return warnings
}

func (f founder) fail(line, want string) {
	_, err := f.try(line)
	require.ErrorContains(f, err, want, line)
}

// writeHolders writes a file in which holder i has i tokens.
func (f founder) writeHolders(holders int, lastRow string) {
	text := []byte("holder;amount;validator\r\n")
	for i := range holders {
		text = fmt.Appendf(text, "%v;%d\r\n", holderKey(i), i)
	}
	require.NoError(f, os.WriteFile("holders.csv", append(text, lastRow...), 0o600))
}

func holderKey(i int) sign.PublicKey { return sign.PublicKey(chain.HashOf(fmt.Append(nil, i))) }

// viewGenesis reads the state with which the node in dir starts.
func (f founder) viewGenesis(dir string, read func(*kvledger.Context)) {
	g, err := home.ReadGenesis(dir)
	require.NoError(f, err)
	state := func() (io.ReadCloser, error) { return os.Open(filepath.Join(dir, home.StateFile)) }
	cfg, err := f.app.Open(f.Context(), spec.Node{Genesis: g, Store: store.NewMemory(), State: state})
	require.NoError(f, err)
	require.NoError(f, cfg.Initial.View(func(c *kvledger.Context) error { read(c); return nil }))
}

// export returns the weights of the state that it writes to dir.state.
func (f founder) export(dir string) (weights []uint64) {
	f.run("store export --home " + dir + "/node0 --out " + dir + ".state")
	file, err := os.Open(dir + ".state")
	require.NoError(f, err)
	defer file.Close()
	header, err := node.ReadExport(file)
	require.NoError(f, err)
	for _, v := range header.Validators {
		weights = append(weights, v.Weight)
	}
	return weights
}

const (
	prepareLine  = "genesis prepare --home operator --address /ip4/127.0.0.1/tcp/7600"
	assembleLine = "genesis assemble operator/validator.json --consensus tendermint --start-time 2030-01-31T12:00:00Z "
	upLine       = "up --consensus tendermint --slot 50ms --base-port 0 --dashboard-port 0 "

	holdersBeyondGenesis = 4000
)

func TestGenesisFromFile(t *testing.T) {
	for _, holders := range []int{10, holdersBeyondGenesis} {
		f := newFounder(t)
		f.run(prepareLine)
		voting, err := home.ReadKey(filepath.Join("operator", home.LeaderFile))
		require.NoError(t, err)

		f.writeHolders(holders, holderKey(1).String()+";1")
		for _, line := range []string{"init --out net", upLine + "--until-block 1 --data-dir net", assembleLine + "--out net"} {
			f.fail(line+" --genesis-data holders.csv", fmt.Sprintf("line %d: holder %v is repeated from line 3", holders+2, holderKey(1)))
			require.NoDirExists(t, "net")
		}

		f.writeHolders(holders, "")
		f.run(upLine + "--until-block 2 --nodes 1 --genesis-data holders.csv")
		summary := fmt.Sprintf("holders.csv: holders %d, total %d\n", holders, holders*(holders-1)/2)
		const warning = `stake: warning: holders.csv: nobody can spend from .*\n` // the holders are hashes
		require.Regexp(t, "^"+summary+warning+"$", f.run("init --out net --nodes 1 --genesis-data holders.csv"))
		require.NoError(t, os.Remove(filepath.Join("net", "node0", home.ConfigFile)))
		f.run("init --out net --nodes 1 --genesis-data holders.csv") // completes the interrupted one
		f.run("add-node --home net")

		f.writeHolders(holders, fmt.Sprintf("%v;0;%v", holderKey(-1), voting.Public()))
		for range 2 { // another genesis would be refused
			f.run(assembleLine + "--genesis-data holders.csv")
		}
		f.run("genesis install --home operator")
		for _, dir := range []string{"net/node0", "net/node1", "operator"} {
			f.viewGenesis(dir, func(c *kvledger.Context) {
				require.EqualValues(t, holders-1, bank.Balance(c, holderKey(holders-1)))
				require.EqualValues(t, holders*(holders-1)/2+1e6, bank.Supply(c), "only the holders and the stake")
			})
		}
		f.viewGenesis("operator", func(c *kvledger.Context) {
			v, _ := staking.Validators.Get(c, voting.Public())
			require.Equal(t, holderKey(-1), v.Owner)
		})
	}
}

// A rehearsal with a few holders must show what the launch with all of them does.
func TestInitSeesTheSameAtEverySize(t *testing.T) {
	f := newFounder(t)
	f.app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		return fmt.Errorf("zero: %t", c.Genesis == chain.Hash{})
	}
	for _, holders := range []int{10, holdersBeyondGenesis} {
		f.writeHolders(holders, "")
		f.fail("init --genesis-data holders.csv", "zero: true")
	}
}

func TestUpSaysThatTestAccountsHaveNothing(t *testing.T) {
	f := newFounder(t)
	f.writeHolders(10, "")
	var out strings.Builder
	const line = upLine + "--until-block 2 --nodes 1 --genesis-data holders.csv"
	require.NoError(t, testnet.Run(t.Context(), f.app.Spec(), strings.Fields(line), &out, io.Discard))
	require.Contains(t, out.String(), "these accounts hold no tokens")
}

func TestUpSuggestsAPayerWithTokensAfterAnExport(t *testing.T) {
	f := newFounder(t)
	banner := func(dir string) string {
		var out strings.Builder
		line := upLine + "--until-block 2 --nodes 1 --data-dir " + dir
		require.NoError(t, testnet.Run(t.Context(), f.app.Spec(), strings.Fields(line), &out, io.Discard))
		return out.String()
	}
	require.Contains(t, banner("old"), "--from alice --to bob")
	f.export("old")
	f.run("init --out new --nodes 1 --consensus tendermint --slot 50ms --state old.state")
	require.Regexp(t, `(?s)these accounts hold no tokens.*HOLDER\.key.*--from HOLDER --to alice`, banner("new"))

	require.NoError(t, os.Rename(home.AccountFile("old", "bob"), home.AccountFile("new", "dora")))
	require.Contains(t, banner("new"), "--from dora --to alice")
}

func TestGenesisIsTried(t *testing.T) {
	f := newFounder(t)
	f.run(prepareLine)
	f.run(assembleLine)
	f.run("init --out net")
	f.writeHolders(holdersBeyondGenesis, "")
	f.run(assembleLine + "--out large --genesis-data holders.csv")
	f.fail("init --out refused --genesis-data holders.csv --deploy kubernetes", "too large")
	f.fail("init --out refused --genesis-data holders.csv --state large/genesis.state", "choose one")
	require.Contains(t, f.run("init --out pods --state large/genesis.state --deploy kubernetes"), "cannot carry the state")
	f.fail("init --out refused --genesis-data "+os.DevNull, "is empty")

	f.app.Init = func(*kvledger.Context, kvledger.Genesis) error { return kvledger.Refusal("no supply") }
	for _, line := range []string{
		"init --out refused", upLine + "--data-dir refused", assembleLine + "--out refused", "genesis install --home operator", "add-node --home net",
	} {
		f.fail(line, "no supply")
	}
	f.app = f.app.Next().Next()
	f.fail("init --out refused --state large/genesis.state", "its exported state needs 0 or 1")
	require.NoError(t, os.Truncate("large/genesis.state", 5000))
	f.fail("genesis install --home operator --from large", "importing the genesis state")
	require.NoDirExists(t, "refused")
	require.False(t, home.Exists("operator"))
	require.NoError(t, os.Remove("large/genesis.state"))
	require.Contains(t, f.run("genesis install --home operator --from large"), "could not be tried")
}

// An export lists a validator for up to two epochs after it has retired.
func TestRelaunchWarnsOfARetiredValidator(t *testing.T) {
	f := newFounder(t)
	terms := stake.TermsV1()
	f.app = stake.New(terms)
	var retired sign.PublicKey
	f.app.Begin = func(c *kvledger.Context) error {
		if c.Height == 2 {
			terms.Jail(c, retired)
		}
		return terms.Begin(c)
	}
	f.run("init --out old --nodes 2 --slot 50ms --epoch-slots 100000")
	f.viewGenesis("old", func(c *kvledger.Context) { retired = c.Validators()[1].Key })
	f.run(upLine + "--data-dir old --until-block 5")
	require.Len(t, f.export("old"), 2)

	const relaunch = "init --slot 50ms --state old.state --keys-from old "
	require.Contains(t, f.run(relaunch+"--out both --nodes 2"), retired.String()+" was retired or jailed")
	require.NotContains(t, f.run(relaunch+"--out one --nodes 1"), "was retired")
}

func TestRelaunchCommandsKeepStake(t *testing.T) {
	long.SkipUnlessWide(t)
	f := newFounder(t)
	terms := staking.Params{Unit: 1e6, Seats: 100, Period: 1, Slash: 500, Unbonding: 86400}
	f.app = stake.New(terms)
	var offender sign.PublicKey
	f.app.Begin = func(c *kvledger.Context) error { // in place of a delegator and of evidence
		if c.Height != 2 {
			return terms.Begin(c)
		}
		v := c.Validators()
		c.Sender = holderKey(0)
		return cmp.Or(bank.Mint(c, c.Sender, 5e6), terms.Bond(c, v[1].Key, 5e6), terms.Punish(c, offender))
	}
	f.run("init --out old --nodes 3 --slot 50ms --epoch-slots 0")
	f.viewGenesis("old", func(c *kvledger.Context) { offender = c.Validators()[2].Key })
	f.run(upLine + "--data-dir old --until-block 25") // which includes an election
	require.ElementsMatch(t, []uint64{1, 6}, f.export("old"))

	f.app = stake.New(terms)
	f.app.ReviewGenesis = nil // these terms have no TestStake
	const relaunch = "init --out new --slot 50ms --epoch-slots 0 --state old.state --keys-from old "
	require.Contains(t, f.run(relaunch+"--out all --nodes 3 --weights 1,6,1"), offender.String()+" has weight 1 in the genesis, but 0")
	f.run(upLine + "--data-dir all --until-block 25")
	require.ElementsMatch(t, []uint64{1, 6}, f.export("all"), "the punished key loses its weight again")
	f.fail(relaunch+"--nodes 3", "[1 6 0], so node2 is no validator")
	require.Empty(t, f.run(relaunch+"--nodes 2 --full-nodes 1"))
	f.viewGenesis("new/node0", func(c *kvledger.Context) {
		require.EqualValues(t, 6, c.Validators()[1].Weight)
		v, _ := staking.Validators.Get(c, offender)
		require.True(t, v.Punished)
	})
	f.run(upLine + "--data-dir new --until-block 25")
	require.ElementsMatch(t, []uint64{1, 6}, f.export("new"))

	f.fail(relaunch+"--out refused --nodes 3 --weights 1,6", "eights")
	f.fail(relaunch+"--out refused --nodes 3 --weights 1,-6,1", "--weights")
	require.NoError(t, os.RemoveAll("old/node2")) // node2 is now a newcomer
	f.run(relaunch + "--out grown --nodes 3")
	grown, err := home.ReadGenesis("grown")
	require.NoError(t, err)
	require.Equal(t, []uint64{1, 6, 1}, grown.Weights)

	require.Contains(t, f.run(relaunch+"--out shrunk --nodes 1"), "weight 0 in the genesis, but 6 in the export")
	f.run(prepareLine)
	for _, line := range []string{"init --out drill --state old.state", assembleLine + "--state new.state"} {
		warnings := f.run(line)
		require.Contains(t, warnings, "none of the export's 2 validators is in the genesis")
		require.NotContains(t, warnings, "has weight")
	}
}
