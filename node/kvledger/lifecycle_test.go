package kvledger_test

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

const upgradeAt = 15 // no state is due just before it

func firstRelease() kvledger.App[op] {
	return bank(scripts{"upgrade": func(c *kvledger.Context) error { return c.Upgrade(1, upgradeAt) }})
}

// secondRelease doubles all balances.
func secondRelease() kvledger.App[op] {
	app := bank(nil)
	app.Version, app.Migrate = 1, func(c *kvledger.Context) error {
		for account, amount := range balances.All(c) {
			balances.Set(c, account, 2*amount)
		}
		return nil
	}
	return app
}

func TestUpgradeAfterAHalt(t *testing.T) {
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		for _, validators := range []int{1, 4} {
			simulate(t, e.Name, validators, firstRelease(), func(n *network) {
				n.Start(n.All()...)
				n.Reach(1, 0)
				n.send(0, run("upgrade"))
				n.awaitHalt("block 15 needs version 1", n.All()...)
				n.Sleep(10 * time.Second)
				n.Unblamed(n.All()...)
				require.NoError(n, n.At[0].Warned(node.Disagreed, node.OwnBlockRefused))
				next := secondRelease()
				if e.Traits.Forks || e.Name == "jolteon" { // the last blocks are not final yet
					next.Previous = firstRelease()
				} else {
					require.EqualValues(n, upgradeAt-1, n.Height(0))
				}
				n.Crash(n.All()...)
				n.install(next, n.All()...)
				n.Start(n.All()...)
				n.Agree(upgradeAt+1, n.All()...)
				n.send(0, pay(1, 5))
				require.EqualValues(n, 2*funds+5, balanceIn(n.state(0), 1))
			})
		}
	})
}

func TestOneNodeHaltsWhileTheOthersUpgrade(t *testing.T) {
	next := secondRelease()
	next.Previous, next.UpgradeAt = firstRelease(), 7
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		validators := 4
		if e.Name == "snowman" { // its polls fail if a quarter of the weight answers with an old block
			validators = 8
		}
		simulate(t, e.Name, validators, firstRelease(), func(n *network) {
			n.install(next, n.Except(0)...)
			n.haltAt[0] = 6
			n.Start(n.All()...)
			n.Reach(12, 1, 2, 3)
			n.awaitHalt("no block after 6", 0)
			require.EqualValues(n, 6, n.Height(0))
			n.Unblamed(n.All()...)
			n.Stop(0)
			n.install(next, 0)
			clear(n.haltAt)
			n.Start(0)
			n.Agree(14, n.All()...)
			require.EqualValues(n, 2*funds, balanceIn(n.state(0), 1))
		})
	})
}

// The release that lacks the upgrade halts inside a run, and the next one migrates inside a run.
func TestUpgradeInsideARunOfBlocks(t *testing.T) {
	next := secondRelease()
	next.Previous = firstRelease()
	simulate(t, "tendermint", 1, firstRelease(), func(n *network) {
		n.Start(0)
		n.Reach(1, 0)
		n.send(0, run("upgrade"))
		n.awaitHalt("block 15 needs version 1", 0)
		n.Crash(0)
		n.install(next, 0)
		n.Start(0)
		n.Reach(2*upgradeAt, 0)

		n.Add()
		n.install(firstRelease(), 1)
		inRun := false
		n.Tune = func(_ int, cfg *config, _ *catalog.EngineConfig) {
			cfg.Trace.Chain = func(ctx context.Context, e chainsel.Event) {
				if e.Move.Added > 0 && e.Move.From.BlockNo == 0 { // the other decisions arrive meanwhile
					_ = env.Sleep(ctx, 200*time.Millisecond) // it fails only if the node ends
				}
				inRun = inRun || e.Move.From.BlockNo < upgradeAt-1 && e.Move.To.BlockNo > upgradeAt
			}
		}
		n.Start(1)
		n.awaitHalt("block 15 needs version 1", 1)
		require.EqualValues(n, upgradeAt-1, n.Height(1))

		n.Crash(1)
		n.Wipe(1)
		n.install(next, 1)
		n.Start(1)
		n.Agree(2*upgradeAt+2, 0, 1)
		require.True(n, inRun)
		require.EqualValues(n, 2*funds, balanceIn(n.state(1), 1))
	})
}

func TestHaltedNodeTakesNoLaterSnapshot(t *testing.T) {
	simulate(t, "tendermint", 1, bank(nil), func(n *network) {
		n.Add()
		n.install(bank(nil), 1)
		n.depth, n.retain, n.haltAt[1] = 4, 8, 5
		n.Start(0, 1)
		n.Reach(3, 1)
		n.Stop(1)
		n.Reach(50, 0)
		n.Start(1)
		n.Reach(70, 0)
		require.LessOrEqual(n, int(n.Height(1)), 5)
		require.ErrorContains(n, n.At[1].Warned(node.Pruned), "configured to halt at 5")
		n.Stop(1)
		clear(n.haltAt)
		n.Start(1)
		n.Agree(75, 0, 1)
	})
}

type slowStates struct{ ledger.States[kvledger.State] }

func (s slowStates) Save(ctx context.Context, at chain.Tip, state kvledger.State) error {
	return cmp.Or(env.Sleep(ctx, 20*time.Second), s.States.Save(ctx, at, state))
}

func TestUnsavedStatesAreBounded(t *testing.T) {
	simulate(t, "tendermint", 1, bank(nil), func(n *network) {
		n.BeforeStart = func(i int, cfg *config) {
			n.configure(i, cfg)
			cfg.States = slowStates{cfg.States}
		}
		n.Start(0)
		for height := range chain.BlockNo(20) {
			n.Reach(height+1, 0)
			require.LessOrEqual(n, int(n.Height(0)-nodetest.Query(n, n.Node(0).Chain().Snapshot).BlockNo), 4+2)
		}
		selection := nodetest.Query(n, n.Node(0).Selection)
		_, held := selection.StateAt(selection.Fragment.At(18).Point())
		require.False(n, held)
	})
}

func TestHaltedLeaderOfALogStepsAside(t *testing.T) {
	for _, protocol := range []string{"raft", "zab", "kraft"} {
		if !long.Runs(protocol, "raft") {
			continue
		}
		for halted := range 3 {
			simulate(t, protocol, 3, bank(nil), func(n *network) {
				n.haltAt[halted] = 2
				n.Start(n.All()...)
				n.Reach(4, n.Except(halted)...)
			})
		}
	}
}

func TestFailedMigrationCanBeRepaired(t *testing.T) {
	next := secondRelease()
	next.Previous, next.UpgradeAt = firstRelease(), 3
	broken := next
	broken.Migrate = func(*kvledger.Context) error { panic("a bug") }
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		simulate(t, e.Name, 1, firstRelease(), func(n *network) {
			n.install(broken, 0)
			n.Start(0)
			n.At[0].MayFail = e.Traits.Merges
			n.Sleep(20 * time.Second)
			require.ErrorContains(n, n.At[0].Warned(node.OwnBlockRefused), "App.Migrate to version 1")
			n.Crash(0)
			n.install(next, 0)
			n.Start(0)
			n.Reach(4, 0)
			require.EqualValues(n, 2*funds, balanceIn(n.state(0), 1))
		})
	})
}

func badRelease(from chain.BlockNo) kvledger.App[op] {
	app := bank(nil)
	app.Begin = func(c *kvledger.Context) error {
		if c.Height >= from {
			balances.Delete(c, key(1).Public())
		}
		return nil
	}
	return app
}

func TestRollbackDropsOwnBadBlocks(t *testing.T) {
	for _, protocol := range []string{"leaderschedule", "praos", "grandpa"} {
		if !long.Runs(protocol, "praos") {
			continue
		}
		simulate(t, protocol, 4, bank(nil), func(n *network) {
			n.Start(n.All()...)
			n.Agree(3, n.All()...)
			n.Part(0)
			good := n.Height(0)
			n.Stop(0)
			n.install(badRelease(good+1), 0)
			n.At[0].Dial = nil
			n.Start(0)
			n.Reach(good+1, 0)
			n.Stop(0)
			n.Heal()

			n.install(bank(nil), 0)
			n.Start(0)
			err := n.Ended(0)
			require.ErrorIs(n, err, chainsel.ErrRejected)
			require.NotContains(n, err.Error(), "corrupt")
			n.Crash(0)
			n.offline(0, func(cfg config) { require.Equal(n, good, must(node.Rollback(n.Ctx, cfg, good)).BlockNo) })
			n.Start(0)
			n.Agree(good+5, n.All()...)
			require.Empty(n, nodetest.Query(n, n.Node(1).Equivocations))
		})
	}
}

func TestCertifiedBlocksTakeAnExport(t *testing.T) {
	var file bytes.Buffer
	var header node.ExportHeader
	simulate(t, "tendermint", 1, badRelease(7), func(n *network) {
		n.Start(0)
		n.Reach(1, 0)
		n.send(0, pay(1, 5))
		n.Reach(10, 0)
		n.Stop(0)
		n.install(bank(nil), 0)
		n.offline(0, func(cfg config) {
			before := n.Checkpoint(0)
			_, err := node.Rollback(n.Ctx, cfg, 6)
			require.ErrorIs(n, err, chainsel.ErrRejected)
			_, err = node.Rollback(n.Ctx, cfg, 99)
			require.ErrorIs(n, err, chainsel.ErrNotFound)
			header = must(node.Export(n.Ctx, cfg, 6, &file))
			require.Equal(n, before, n.Checkpoint(0))
		})
	})

	app := secondRelease()
	simulate(t, "raft", 1, app, func(n *network) {
		n.Genesis.Ledger, n.depth = app.Genesis(kvledger.Genesis{State: header.Root}), 4
		n.Start(0)
		n.awaitHalt("give this node that file", 0)
		n.Stop(0)
		n.offline(0, func(cfg config) {
			load := func(content []byte) error {
				_, err := app.Open(n.Ctx, spec.Node{Genesis: n.Genesis, Store: cfg.Store, State: func() (io.ReadCloser, error) {
					return io.NopCloser(bytes.NewReader(content)), nil
				}})
				return err
			}
			for i := range file.Len() {
				damaged := bytes.Clone(file.Bytes())
				damaged[i] ^= 1
				require.Error(n, load(damaged), "byte %d", i)
				require.Error(n, load(damaged[:i]), "%d bytes", i)
			}
			require.NoError(n, load(file.Bytes()))
		})
		n.Start(0)
		n.Reach(30, 0)
		n.Stop(0)
		n.offline(0, func(cfg config) { must(node.Rollback(n.Ctx, cfg, 0)) }) // the import has outlasted pruning
		n.Start(0)
		n.Reach(40, 0)
		require.EqualValues(n, 2*(funds+5), balanceIn(n.state(0), 1))
	})
}

func TestRetainedStatesAndStateSync(t *testing.T) {
	simulate(t, "tendermint", 1, firstRelease(), func(n *network) {
		next := secondRelease()
		next.Previous, next.UpgradeAt = firstRelease(), 3
		n.install(next, 0)
		n.depth, n.retain = 4, 20
		n.Start(0)
		n.Reach(41, 0)
		n.Stop(0)
		n.haltAt[0] = 1
		n.Start(0)
		n.awaitHalt("no block after 41", 0)
		for height := chain.BlockNo(41 - 16); height <= 41; height++ {
			at, s, err := n.Node(0).Chain().StateAt(n.Ctx, height)
			require.NoError(n, err)
			require.Equal(n, height, at.BlockNo)
			require.Equal(n, height, view(s, func(c *kvledger.Context) chain.BlockNo { return c.Height }))
		}
		for _, height := range []chain.BlockNo{1, 19, 42} {
			_, _, err := n.Node(0).Chain().StateAt(n.Ctx, height)
			require.ErrorIs(n, err, chainsel.ErrNotFound)
		}

		n.Add().Join = true
		n.install(secondRelease(), 1)
		n.Start(1)
		n.Agree(41, 0, 1)
		require.EqualValues(n, 2*funds, balanceIn(n.state(1), 1))

		n.Stop(0)
		n.offline(0, func(cfg config) {
			_, err := node.Rollback(n.Ctx, cfg, 5)
			require.ErrorContains(n, err, "the oldest saved state is")
		})
	})
}
