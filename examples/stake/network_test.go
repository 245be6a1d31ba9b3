//go:build wide

package stake_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet/spec"
)

type (
	config  = node.Config[kvledger.State, kvledger.Tx]
	cluster = nodetest.Cluster[kvledger.State, kvledger.Tx]
)

const newcomer = 4 // the node after the first validators

func install(c *cluster, app kvledger.Release) {
	c.BeforeStart = func(_ int, cfg *config) {
		opened, err := app.Open(c.Ctx, spec.Node{Genesis: c.Genesis, Store: cfg.Store})
		require.NoError(c, err)
		cfg.Ledger = opened.Ledger
		cfg.Initial = opened.Initial
		cfg.States = opened.States
		cfg.Encode = opened.Encode
		cfg.Decode = opened.Decode
	}
}

// withNewcomer runs four validators. An account registers a fifth, whose node is down, and bonds to it.
func withNewcomer(t *testing.T, protocol string, app kvledger.App[stake.Op], tokens uint64, body func(*cluster)) {
	entry, err := builtin.Catalog().Lookup(protocol)
	require.NoError(t, err)
	setup := nodetest.Setup{Validators: 4, FullNodes: 1, Engine: entry.Engine}
	setup.Net.Latency = 10 * time.Millisecond
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(config{K: 32}), func(c *cluster) {
		owner, voting := nodetest.Key(9), nodetest.Key(newcomer)
		c.At[newcomer].Key = voting
		c.Tune = func(_ int, _ *config, engine *catalog.EngineConfig) { engine.Standby = true }
		c.Genesis.Ledger = app.Genesis(kvledger.Genesis{Accounts: []sign.PublicKey{owner.Public()}, EpochSlots: 4})
		install(c, app)
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		consent, err := staking.Consent(c.Ctx, c.Genesis.Hash(), voting, owner.Public())
		require.NoError(c, err)
		for nonce, x := range []stake.Op{
			{Register: &stake.Registration{Validator: voting.Public(), Consent: consent}},
			{Bond: &stake.Payment{To: voting.Public(), Amount: tokens}},
		} {
			raw, err := app.Sign(kvledger.Envelope{Genesis: c.Genesis.Hash(), Key: owner, Nonce: uint64(nonce), Fee: app.DefaultFee}, x)
			require.NoError(c, err)
			c.Include(0, raw)
		}
		body(c)
	}))
}

func weightOf(c *cluster, i int) (weight uint64) {
	require.NoError(c, nodetest.Query(c, c.Node(0).Selection).State.View(func(c *kvledger.Context) error {
		weight = c.Weight(nodetest.Key(i).Public())
		return nil
	}))
	return weight
}

func TestNoAccountCanHaltATestnet(t *testing.T) {
	withNewcomer(t, "tendermint", stake.App(), 999e9, func(c *cluster) {
		c.Sleep(80 * time.Second)
		require.EqualValues(c, 999_000, weightOf(c, newcomer))
		c.Reach(c.Height(0)+3, 0)
	})
}

func TestNewcomerVotesAndAbsenteeIsJailed(t *testing.T) {
	app := stake.New(staking.Params{Unit: 1e6, Seats: 100, Period: 5, Unbonding: 3600, Silence: 40})
	for _, protocol := range []string{"tendermint", "jolteon", "grandpa"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		withNewcomer(t, protocol, app, 3e6, func(c *cluster) { // no quorum is possible without it
			c.Start(newcomer)
			c.Sleep(20 * time.Second)
			c.Crash(3)
			c.Sleep(45 * time.Second)
			for range 7 { // the blocks that a heartbeat has to arrive, and an election
				c.Reach(c.Height(0)+10, 0)
			}
			for i, weight := range []uint64{1, 1, 1, 0, 3} {
				require.Equal(c, weight, weightOf(c, i), "%s, node %d", protocol, i)
			}
		})
	}
}

// Two validators with a fifth of the weight each stop without retiring, some minutes apart.
func TestDeadValidatorsLoseTheirSeatsInVersion1(t *testing.T) {
	entry, err := builtin.Catalog().Lookup("tendermint")
	require.NoError(t, err)
	setup := nodetest.Setup{Validators: 5, Engine: entry.Engine}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(config{K: 32}), func(c *cluster) {
		app := stake.AppV1()
		c.Genesis.Ledger = app.Genesis(kvledger.Genesis{EpochSlots: 10})
		install(c, app)
		c.Start(c.All()...)
		c.Reach(1, 0)
		c.Stop(4)
		c.Sleep(330 * time.Second)
		require.Zero(c, weightOf(c, 4))
		c.Stop(3)
		c.Reach(c.Height(0)+5, 0)
		for i := range 3 {
			require.NotZero(c, weightOf(c, i))
		}
	}))
}

func TestLightValidatorsAreNamedAtTheLaunch(t *testing.T) {
	f := newFounder(t)
	require.NoError(t, os.WriteFile("holders.csv", []byte("holder,amount\n"+holderKey(0).String()+",900000000\n"), 0o600))
	const data, objection = " --genesis-data holders.csv ", "add up to 4, want 100 or more"
	f.fail("init --out net"+data, objection+"; give each validator its weight with --weights")
	require.NoDirExists(t, "net")
	require.NotContains(t, f.run("init --out net --weights 25,25,25,25"+data), "can halt")
	f.fail("init --out chosen --weights 1,1,1,2"+data, "add up to 5, want 100 or more")
	require.NoDirExists(t, "chosen")
	require.Contains(t, f.run("init --out unstaked --consensus leaderschedule"+data), objection)
	f.run(upLine + "--nodes 1 --until-block 1 --data-dir local" + data)

	for _, weight := range []string{"", " --weight 50"} {
		f.run(prepareLine + weight)
		f.fail(assembleLine+data, "genesis prepare with its --weight")
		require.NoDirExists(t, "genesis")
	}
	f.run(prepareLine + " --weight 100")
	f.run(assembleLine + data)
}

func TestOversizeGenesisDataIsRefused(t *testing.T) {
	f := newFounder(t)
	require.NoError(t, os.WriteFile("holders.csv", nil, 0o600))
	require.NoError(t, os.Truncate("holders.csv", 1<<30+1))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f.fail("init --genesis-data holders.csv", "exceeds the limit of 1073741824 bytes")
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<29), "the file was read")
}

func TestScenario(t *testing.T) {
	file, err := filepath.Abs("delegate.yaml")
	require.NoError(t, err)
	newFounder(t).run("scenario --simulate " + file)
}
