package healing

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// joiner is the full node beside four validators.
const joiner = 4

func simulateNamed(t *testing.T, protocol string, script func(*cluster)) {
	e, err := builtin.Catalog().Lookup(protocol)
	require.NoError(t, err)
	simulate(t, e, 0, script)
}

const padding = 6 << 20

// pad makes encoded states long. Only those that are filled with 0 are valid.
func pad(cfg *config, fill byte) {
	encode, decode := cfg.Encode, cfg.Decode
	cfg.Retain = 64
	cfg.Encode = func(s coin.State) iter.Seq[[]byte] {
		return func(yield func([]byte) bool) {
			if yield(bytes.Repeat([]byte{fill}, padding)) {
				encode(s)(yield)
			}
		}
	}
	cfg.Decode = func(r io.Reader, after chain.Block) (coin.State, error) {
		head := make([]byte, padding)
		if _, err := io.ReadFull(r, head); err != nil || bytes.IndexByte(head, 1) >= 0 {
			return coin.State{}, errors.Join(err, errors.New("bad padding"))
		}
		return decode(r, after)
	}
}

// withLargeState starts the validators, of which liar serves invalid states, and prepares the joiner.
func (c *cluster) withLargeState(liar int, sources ...int) {
	c.adjust = func(i int, cfg *config) { pad(cfg, map[int]byte{liar: 1}[i]) }
	c.Start(0, 1, 2, 3)
	c.Reach(10, 0, 1, 2, 3)
	for _, i := range sources {
		c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(i), 2<<20))
	}
	c.At[joiner].Join, c.At[joiner].Dial = true, sources
}

// requireSynced checks that a node follows the chain from a snapshot, and has cleaned up.
func (c *cluster) requireSynced(i int) {
	c.Reach(c.Height(0)+1, i)
	base := c.status(i).Oldest
	c.Positive(base)
	for e := range c.At[i].Store.Scan([]byte("node/sync/"), []byte("node/sync0")) {
		c.Failf("staged data is left", "%q", e.Key)
	}
	_, err := c.At[i].Store.Get([]byte("chain/b\x00\x00\x00\x00\x00\x00\x00\x01"))
	c.Error(err, "block 1 is left")
	for _, found := range nodetest.Query(c, c.health[i].Conditions) {
		c.NotContains([]health.Kind{health.Pruned, health.Syncing}, found.Kind)
	}
}

func TestStateSyncResumes(t *testing.T) {
	for name, interrupt := range map[string]func(*cluster){
		"broken connection": func(c *cluster) { c.Must(c.Net.Cut(c.Ctx, nodetest.ID(0), nodetest.ID(joiner))) },
		"restart": func(c *cluster) {
			c.Stop(joiner)
			c.Sleep(12 * time.Second) // the peer has two newer snapshots by then
			c.Start(joiner)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateNamed(t, "raft", func(c *cluster) {
				c.withLargeState(-1, 0)
				c.Start(joiner)
				c.condition(joiner, health.Syncing, ": 4194304 of ")
				before := c.Net.BytesSent(nodetest.ID(0))
				interrupt(c)
				c.requireSynced(joiner)
				c.Less(c.Net.BytesSent(nodetest.ID(0))-before, int64(padding/2))
			})
		})
	}
}

func TestStateSyncUsesSeveralPeersAndFindsTheLiar(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		c.withLargeState(1, 0, 1, 2)
		c.Start(joiner)
		c.condition(joiner, health.Syncing, "from 3 peers")
		c.requireSynced(joiner)
		blamed := nodetest.Query(c, c.Node(joiner).Violations)
		c.Len(blamed, 1)
		c.Equal(nodetest.ID(1), blamed[0].Peer)
	})
}

func TestStateSyncWaitsForABusyPeer(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		c.withLargeState(-1, 0)
		var open []io.Closer
		for s, err := c.Node(0).Chain().OpenSnapshot(c.Ctx, 0); err == nil; s, err = c.Node(0).Chain().OpenSnapshot(c.Ctx, 0) {
			open = append(open, s.State.(io.Closer))
		}
		c.Start(joiner)
		c.condition(joiner, health.Syncing, "too many others")
		for _, state := range open {
			c.NoError(state.Close())
		}
		c.requireSynced(joiner)
	})
}

// strand stops the victim until node 0 has pruned what it needs.
func (c *cluster) strand() {
	left := c.status(victim).Height
	c.Crash(victim)
	c.await("pruning", func() bool { return c.status(0).Oldest > left+8 })
}

func TestCrashAtEachWriteOfACatchUp(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Run("state on disk", func(t *testing.T) { crashAtEachWrite(t, "tendermint", true) })
	t.Run("encoded snapshots", func(t *testing.T) { crashAtEachWrite(t, "kraft", false) })
}

func crashAtEachWrite(t *testing.T, protocol string, staking bool) {
	simulateNamed(t, protocol, func(c *cluster) {
		if !staking {
			c.Genesis.Ledger = nil
		}
		c.Start(0, 1, 2, victim)
		c.Reach(6, victim)
		disk := new(dying)
		c.Open = func(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
			disk.Store, disk.writes, c.At[victim].Store = st, math.MaxInt, disk // nobody else starts any more
			return nodetest.OpenCoin(ctx, g, disk)
		}
		for writes := 0; writes < 20; writes += long.N(3, 1) {
			c.strand()
			c.Start(victim)
			c.condition(victim, health.Syncing, "installing")
			disk.writes = writes
			c.ErrorIs(c.Ended(victim), errKilled)
			c.Crash(victim)
			c.Start(victim)
			c.requireSynced(victim)
		}
	})
}

func TestUnsafeCatchUpWaitsForAPin(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, test := range []struct {
		cause, protocol string
		configure       func(*config)
		before          func(*cluster)
	}{
		{cause: "the trust period is 10s", protocol: "tendermint", configure: func(c *config) { c.CatchUp.TrustPeriod = 10 * time.Second }},
		{cause: "automatic state sync is off", protocol: "grandpa-leaderschedule", configure: func(c *config) { c.CatchUp.Manual = true }},
		{cause: "slots after slot", protocol: "leaderschedule", before: func(c *cluster) { c.Crash(2) }},
		{cause: "private fork", protocol: "leaderschedule", before: func(c *cluster) {
			c.Part(victim)
			c.Reach(c.Height(victim)+10, victim)
			c.Heal()
		}},
	} {
		t.Run(test.cause, func(t *testing.T) {
			simulateNamed(t, test.protocol, func(c *cluster) {
				var pin chain.Hash
				c.adjust = func(i int, cfg *config) {
					cfg.JoinBlock = pin
					if i == victim && test.configure != nil {
						test.configure(cfg)
					}
				}
				c.Start(0, 1, 2, victim)
				c.Reach(6, victim)
				if test.before != nil {
					test.before(c)
				}
				c.strand()
				for _, cause := range []string{test.cause, "lack block"} {
					c.Start(victim)
					found, tip := c.condition(victim, health.Pruned, cause), c.Tip(victim)
					c.False(found.Warning)
					c.Contains(found.Remedy, "Config.JoinBlock")
					c.Sleep(5 * time.Second)
					c.Equal(tip, c.Tip(victim), "it must make no block")
					c.Crash(victim)
					pin = chain.Hash{1}
				}
				pin = c.Tip(0).Point.Hash
				c.Start(victim)
				c.requireSynced(victim)
			})
		})
	}
}

func TestPinnedArchiveKeepsItsBlocksUntilItMayPrune(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		c.Start(0, 1, 2, victim)
		c.Reach(4, victim)
		c.strand()
		c.adjust = func(_ int, cfg *config) {
			cfg.Retain = 0
			c.trustTipOf(0, cfg)
		}
		c.Start(victim)
		c.Contains(c.condition(victim, health.Pruned, "keeps all blocks").Remedy, "--retain")
		c.Sleep(40 * time.Second) // longer than it waits for a peer with all blocks
		c.Zero(c.status(victim).Oldest)
		c.Crash(victim)

		c.adjust = func(_ int, cfg *config) { c.trustTipOf(0, cfg) }
		c.Start(victim)
		c.requireSynced(victim)
	})
}

func TestTrustedNodeIsAskedAgain(t *testing.T) {
	simulateNamed(t, "leaderschedule", func(c *cluster) {
		c.Start(0, 1, victim)
		c.Reach(4, victim)
		c.strand() // two leaders of four prove no snapshot
		trusted, down := c.Node(0), errors.New("it is down")
		c.adjust = func(_ int, cfg *config) {
			cfg.JoinBlockFrom = func(ctx context.Context) (chain.Hash, error) {
				tip, err := stm.Query(ctx, trusted.Tip)
				return tip.Point.Hash, errors.Join(err, down)
			}
		}
		c.Start(victim)
		c.condition(victim, health.Pruned, down.Error())
		c.Reach(c.Height(0)+16, 0)
		down = nil
		c.requireSynced(victim)
		c.check(0, 1, victim)
	})
}

func TestMinorityCannotStopBlockProduction(t *testing.T) {
	simulateNamed(t, "leaderschedule", func(c *cluster) {
		c.Start(0, 1, 2, 3)
		c.Reach(4, 0, 1, 2, 3)
		c.Crash(1, 2, 3)
		c.await("a pruned private chain", func() bool { return c.status(0).Oldest > 20 })
		c.Start(1, 2, 3)
		c.Reach(15, 1, 2, 3)
		c.Less(c.status(1).Height, uint64(20), "it must not take the minority's snapshot")
	})
}

func TestUsedPinDoesNotBindTheNextCatchUp(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		c.Start(0, 1, 2, victim)
		c.Reach(2, victim)
		c.strand()
		pin := c.Tip(0).Point.Hash
		c.adjust = func(_ int, cfg *config) { cfg.JoinBlock = pin }
		c.Start(victim)
		c.requireSynced(victim)
		c.Part(victim) // this time it keeps running
		c.Reach(c.Height(0)+30, 0)
		c.Heal()
		c.requireSynced(victim)
	})
}

func TestLateValidatorTakesOnlyANewSnapshot(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		c.Start(0, 1, 2)
		c.Reach(18, 0)
		c.adjust = func(_ int, cfg *config) { cfg.CatchUp.TrustPeriod = time.Second }
		c.Start(victim)
		c.Contains(c.condition(victim, health.Pruned, "no fixed pin can name").Remedy, "node/recovery")
		c.Crash(victim)

		c.adjust = nil
		mayHaveVoted := c.status(0).Height + 1
		c.Start(victim)
		c.Reach(1, victim)
		c.Greater(c.status(victim).Oldest, mayHaveVoted)
	})
}

func TestPinnedSetMustHaveSigned(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		var pin chain.Hash
		c.adjust = func(_ int, cfg *config) { cfg.JoinValidators = pin }
		c.fund(nodetest.Funds(6, 10_000), 3)
		c.Start(0, 1, 2, 3)
		c.Reach(8, 0)
		bond := func(key int, amount uint64) {
			before := nodetest.Query(c, c.Node(0).Epoch).SetHash()
			c.Include(0, coin.Sign(nodetest.Key(key), c.Genesis.Hash(), coin.Transfer{Kind: coin.Bond, Amount: amount, Fee: 1}).Bytes())
			c.await("a new set", func() bool { pin = nodetest.Query(c, c.Node(0).Epoch).SetHash(); return pin != before })
		}
		bond(1, 1)
		c.At[joiner].Join, c.At[joiner].Dial = true, []int{0}
		c.Start(joiner)
		c.requireSynced(joiner) // from a snapshot that the set before has signed
		c.Crash(joiner)
		c.Wipe(joiner)

		// Former validators can forge a transition to any set, but not its signatures. Key 5 never signs.
		bond(5, 9000)
		c.Start(joiner)
		c.At[joiner].MayFail = true
		c.Sleep(30 * time.Second)
		c.ErrorIs(c.Ended(joiner), node.ErrPinnedJoin)
		c.ErrorIs(c.Ended(joiner), ledger.ErrValidators)
	})
}
