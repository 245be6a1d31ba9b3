package health_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type (
	config  = node.Config[coin.State, coin.Transfer]
	network struct {
		*nodetest.Cluster[coin.State, coin.Transfer]
	}
)

func simulate(t *testing.T, protocol string, validators, fullNodes int, script func(network)) {
	entry, err := builtin.Catalog().Lookup(protocol)
	require.NoError(t, err)
	setup := nodetest.Setup{Validators: validators, FullNodes: fullNodes, Engine: entry.Engine, Net: simnet.Config{Latency: 5 * time.Millisecond}}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.OpenCoin, func(c *nodetest.Cluster[coin.State, coin.Transfer]) {
		c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(1, 100))
		c.Must(err)
		if entry.FinalityLags() {
			c.BeforeStart = func(_ int, cfg *config) { cfg.K = 256 }
		}
		script(network{c})
	}))
}

// await waits until the first condition of each node is of a kind, or for "" until it has none.
func (n network) await(kind health.Kind, who ...int) (first health.Condition) {
	for _, i := range who {
		n.Await(i, "condition "+string(kind), func(tx *stm.Tx, running *node.Node[coin.State, coin.Transfer]) bool {
			first = append(running.Health().Conditions(tx), health.Condition{})[0]
			return first.Kind == kind
		})
	}
	return first
}

func (n network) stayHealthy(seconds int, who ...int) {
	n.await("", who...)
	for range seconds {
		n.Sleep(time.Second)
		for _, i := range who {
			require.Empty(n, nodetest.Query(n, n.Node(i).Health().Conditions), "node %d", i)
		}
	}
}

func TestAValidatorIsReadyOnceItTakesPartAgain(t *testing.T) {
	for _, protocol := range builtin.Catalog().Names() {
		if !long.Runs(protocol, "tendermint", "praos") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, 4, 1, func(n network) {
				n.Start(n.All()...)
				n.stayHealthy(long.N(6, 120), n.All()...)
				n.Crash(3)
				n.Sleep(6 * time.Second)
				missed := n.Height(0)
				n.Start(3)
				n.await("", 3)
				require.GreaterOrEqual(n, n.Height(3), missed)
				if s := n.Status(3); s.Running {
					require.True(n, s.Voting && s.Stats.Signed+s.Stats.Decided > s.Stats.Learned, "%+v", s)
				}
			})
		})
	}
}

func TestOnlyTheMajorityOfAForkIsReady(t *testing.T) {
	for _, protocol := range []string{"leaderschedule", "praos"} {
		simulate(t, protocol, 5, 0, func(n network) {
			n.Timeout = 5 * time.Minute
			n.Part(2, 3)
			n.Start(n.All()...)
			n.Reach(7, 0, 2)
			n.Heal()
			require.False(n, n.await(health.Forked, 2).Warning)
			require.True(n, n.await(health.Forked, 0, 1).Warning)
			n.Crash(2, 3)
			n.await(health.AbsentValidators, 0, 1)
		})
	}
}

func TestAFullNodeNoticesThatDecidedBlocksWereReplaced(t *testing.T) {
	simulate(t, "raft", 1, 1, func(n network) {
		n.Start(0, 1)
		n.Reach(2, 1)
		var backup store.Batch
		for e, err := range n.At[0].Store.Scan(nil, nil) {
			n.Must(err)
			backup.Put(slices.Clone(e.Key), slices.Clone(e.Value))
		}
		n.Reach(30, 1)
		n.Crash(0, 1)
		n.Wipe(0)
		_, err := n.At[0].Memory.Apply(n.Ctx, &backup, store.Durable)
		n.Must(err)
		n.Start(0)
		n.Reach(35, 0)
		n.Start(1)
		require.False(n, n.await(health.Forked, 1).Warning)
		n.stayHealthy(6, 0)
	})
}

func TestWrongGenesis(t *testing.T) {
	simulate(t, "leaderschedule", 3, 1, func(n network) {
		n.Tune = func(i int, cfg *config, engine *catalog.EngineConfig) {
			if i >= 2 {
				cfg.Genesis.Nonce, engine.Genesis.Nonce = []byte{byte(i)}, []byte{byte(i)}
			}
		}
		n.Start(0, 1, 3)
		n.stayHealthy(5, 0, 1) // node 3 is a stranger to them
		require.Contains(n, n.await(health.WrongGenesis, 3).Cause, n.Genesis.Hash().String())
		n.Start(2)
		require.False(n, n.await(health.WrongGenesis, 2).Warning)
		require.True(n, n.await(health.WrongGenesis, 0).Warning)
		n.Crash(2)
		n.Wipe(2)
		n.Tune = nil
		n.Start(2)
		n.await("", 0, 2)
	})
}

func TestANodeThatMakesBlocksAloneOnlyLacksPeers(t *testing.T) {
	simulate(t, "leaderschedule", 2, 0, func(n network) {
		n.Start(0)
		n.Reach(5, 0)
		require.Equal(n, []health.Condition{n.await(health.NoPeers, 0)}, nodetest.Query(n, n.Node(0).Health().Conditions))
	})
}

func TestWrongVersion(t *testing.T) {
	simulate(t, "leaderschedule", 2, 0, func(n network) {
		n.Start(0)
		n.await(health.NoPeers, 0)
		future, err := n.Net.Join(n.Ctx, nodetest.ID(1), simnet.NodeConfig{})
		n.Must(err)
		in, err := future.Accept(n.Ctx)
		n.Must(err)
		_, err = handshake.Answer(n.Ctx, p2p.Conn{Peer: in.Peer, Stream: in.Stream},
			handshake.Config{Network: n.Genesis.Network, Genesis: n.Genesis.Hash(), Versions: []uint16{999}})
		require.ErrorIs(n, err, handshake.ErrRefused)
		require.Contains(n, n.await(health.WrongVersion, 0).Cause, "999")
	})
}

func TestAStuckNodeDoesNotBlameTheOthers(t *testing.T) {
	simulate(t, "tendermint", 4, 0, func(n network) {
		n.BeforeStart = func(i int, cfg *config) {
			if i == 3 {
				cfg.Engine.Run = func(ctx context.Context, _ *node.Tree) error { return env.Sleep(ctx, time.Hour) }
			}
		}
		n.Start(n.All()...)
		n.stayHealthy(12, 0)
		n.await(health.Behind, 3)
		require.True(n, nodetest.Query(n, n.Node(3).Stalled))
		require.Contains(n, nodetest.Query(n, n.Node(3).Explain), "most of its peers have block")

		n.Crash(2)
		require.Regexp(n, `no votes from [^(]*\(connected\)[^(]*$`, n.await(health.NoQuorum, 0).Cause)
		reported := []health.Condition{{Kind: health.Halted}, {Kind: health.NotVoting}}
		for _, c := range reported {
			n.Node(0).Health().Report(n.Ctx, c)
		}
		n.Sleep(2 * time.Second)
		var crashed health.Condition
		n.Await(0, "the crashed peer's name", func(tx *stm.Tx, running *node.Node[coin.State, coin.Transfer]) (named bool) {
			crashed, named = running.Health().Get(tx, health.Unreachable)
			return named
		})
		require.Regexp(n, `\): n2: [^;]*$`, crashed.Cause)
		require.Equal(n, append(reported, crashed), nodetest.Query(n, n.Node(0).Health().Conditions))
	})
}

func TestAnAbstainingValidatorIsNotReady(t *testing.T) {
	simulate(t, "tendermint", 4, 0, func(n network) {
		n.At[3].Engine = func(c catalog.EngineConfig) (*node.Engine, error) {
			return hosted.New(tendermint.Protocol(), hosted.Config{Genesis: c.Genesis, Key: c.Key, Store: c.Store, VoteFrom: 8})
		}
		n.Start(n.All()...)
		n.await(health.NotVoting, 3)
		n.await("", 3)
		require.GreaterOrEqual(n, n.Height(3), chain.BlockNo(7))
	})
}

func TestAClockThatStopsASignerFailsReadiness(t *testing.T) {
	for _, tc := range []struct {
		protocol   string
		validators int
		ready      bool
	}{{"tendermint", 4, true}, {"leaderschedule", 4, false}, {"leaderschedule", 2, false}} {
		simulate(t, tc.protocol, tc.validators, 0, func(n network) {
			n.At[1].StepClock(time.Hour)
			n.Start(n.All()...)
			n.stayHealthy(5, 0)
			c := n.await(health.WrongClock, 1)
			require.Equal(n, tc.ready, c.Warning, "%+v", tc)
			require.Contains(n, c.Cause, "1h0m0s")
		})
	}
}

type smallDisk struct {
	store.Store
	free *uint64
}

func (d smallDisk) Disk() *store.Disk {
	return &store.Disk{Space: func() (free, total uint64, err error) { return *d.free, 10 << 30, nil }}
}

func TestDiskNearlyFull(t *testing.T) {
	simulate(t, "leaderschedule", 1, 0, func(n network) {
		free := uint64(1 << 30)
		n.BeforeStart = func(_ int, cfg *config) { cfg.Store = smallDisk{cfg.Store, &free} }
		n.Start(0)
		n.stayHealthy(2, 0)
		free--
		require.Contains(n, n.await(health.DiskFull, 0).Cause, "1023 of 10240 MiB")
		stats := nodetest.Query(n, n.Node(0).Health().Stats)
		require.Equal(n, []int{1, 1}, []int{stats.Ready, stats.Conditions["disk_full"]})
	})
}
