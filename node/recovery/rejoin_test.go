package recovery_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const members = 4

var keyOf = nodetest.Key

func genesisAt(start time.Time) chain.Genesis { return nodetest.Genesis(start, members) }

// restoredCopy returns a new store, restored from a checkpoint of st.
func restoredCopy(ctx context.Context, t *testing.T, st store.Store) store.Store {
	var saved bytes.Buffer
	_, err := store.WriteCheckpoint(ctx, &saved, st)
	assert.NoError(t, err)
	fresh := store.NewMemory()
	_, err = store.Restore(ctx, fresh, &saved)
	assert.NoError(t, err)
	return fresh
}

type cluster = nodetest.Cluster[coin.State, coin.Transfer]

// grow waits, and then asserts that these members agree on a new block without misconduct.
func grow(c *cluster, d time.Duration, who ...int) {
	c.Sleep(d)
	now := c.Genesis.SlotAt(env.Now(c.Ctx))
	c.Await(who[0], "a new block", func(tx *stm.Tx, n *core.Node) bool { return n.Tip(tx).Point.Slot > now })
	c.Agree(c.Height(who[0]), who...)
	for _, i := range who {
		require.Empty(c, nodetest.Query(c, c.Node(i).Equivocations))
	}
}

func simulate(t *testing.T, body func(c *cluster, victim int)) {
	open := func(_ context.Context, g chain.Genesis, _ store.Store) (core.Config, error) { return core.NewConfig(g) }
	setup := nodetest.Setup{Validators: members, Net: simnet.Config{Latency: 20 * time.Millisecond}}
	for name, p := range map[string]host.Protocol{"raft": raft.Protocol(), "tendermint": tendermint.Protocol()} {
		for i := range long.N(members, 10*members) {
			t.Run(fmt.Sprint(name, i), func(t *testing.T) {
				require.NoError(t, nodetest.Simulate(uint64(1+i/members), setup, open, func(c *cluster) {
					c.Timeout = 30 * time.Second
					c.BeforeStart = func(i int, cfg *core.Config) {
						var err error
						cfg.Engine, err = hosted.New(p, hosted.Config{Genesis: cfg.Genesis, Key: c.At[i].Key, Store: cfg.Store, Recent: 8})
						c.Must(err)
					}
					c.Start(c.All()...)
					grow(c, 5*time.Second, c.All()...)
					body(c, i%members)
				}))
			})
		}
	}
}

func TestRejoinedMemberVotesAgain(t *testing.T) {
	simulate(t, func(c *cluster, victim int) {
		donor, others, backup := (victim+1)%members, c.Except(victim), c.Checkpoint(victim)
		c.Stop(victim)
		cfg := recovery.Config{Genesis: c.Genesis, Key: keyOf(victim), Stopped: env.Now(c.Ctx)}
		require.ErrorIs(c, c.Rejoin(victim, backup, cfg), recovery.ErrTooOld)
		require.ErrorIs(c, bindRoundRobin(c.Ctx, c.At[victim].Store, c.Genesis), store.ErrRestored)
		require.ErrorIs(c, c.Rejoin(victim, c.Checkpoint(donor), cfg), recovery.ErrTooOld)

		grow(c, 8*time.Second, others...)
		grow(c, 0, others...)
		require.NoError(c, c.Rejoin(victim, c.Checkpoint(donor), cfg))
		grow(c, time.Second, others...)
		c.Start(victim)
		grow(c, time.Second, c.All()...)
		c.Stop(donor) // now every quorum needs the rejoined member
		grow(c, time.Second, c.Except(donor)...)
	})
}

func TestAllMembersRestartFromOneCheckpoint(t *testing.T) {
	simulate(t, func(c *cluster, source int) {
		backup := c.Checkpoint(source)
		grow(c, time.Second, c.All()...)
		c.Stop(c.All()...)
		for i, m := range c.At {
			cfg := recovery.Config{Genesis: c.Genesis, Key: keyOf(i), Stopped: env.Now(c.Ctx), Unsafe: true, Era: 1}
			require.NoError(c, c.Rejoin(i, backup, cfg))
			if protocol, _ := node.StoredConsensus(m.Store, c.Genesis); protocol == "tendermint" {
				decided, err := host.ForgetUndecided(c.Ctx, tendermint.Protocol(), m.Store)
				ends, _, endsErr := disk.Chain{Store: m.Store, Genesis: c.Genesis.Hash()}.Ends()
				require.NoError(c, errors.Join(err, endsErr))
				require.EqualValues(c, decided, ends.Tip.BlockNo)
			}
			c.Start(i)
		}
		grow(c, time.Second, c.All()...)
	})
}

func TestRestoredLeaderSkipsSlotsItMayHaveSigned(t *testing.T) {
	ctx, g, original := t.Context(), genesisAt(time.Unix(1e9, 0)), store.NewMemory()
	require.NoError(t, bindRoundRobin(ctx, original, g))
	schedule, err := leaderschedule.New(g)
	require.NoError(t, err)
	st, key := restoredCopy(ctx, t, original), keyOf(schedule.Leader(105))
	_, err = leaderschedule.OpenSigner(schedule, key, st)
	require.ErrorIs(t, err, store.ErrRestored)

	cfg := recovery.Config{Genesis: genesisAt(time.Unix(2e9, 0)), Key: key, Stopped: g.SlotStart(100)}
	require.ErrorIs(t, recovery.Rejoin(ctx, st, cfg), node.ErrIdentity)
	cfg.Genesis = g
	require.ErrorContains(t, recovery.Rejoin(ctx, original, cfg), "not freshly restored")
	require.NoError(t, recovery.Rejoin(ctx, st, cfg))
	signer, err := leaderschedule.OpenSigner(schedule, key, st)
	require.NoError(t, err)
	_, err = signer.Sign(ctx, chain.Fields{Slot: 105})
	require.ErrorIs(t, err, leaderschedule.ErrSigned)
	_, err = signer.Sign(ctx, chain.Fields{Slot: 105 + members})
	require.NoError(t, err)
}

func TestChainAheadOfTheClockProvesNothing(t *testing.T) {
	ctx, g, st := t.Context(), genesisAt(env.Now(t.Context())), store.NewMemory()
	engine, err := hosted.New(raft.Protocol(), hosted.Config{Genesis: g, Key: keyOf(0), Store: st})
	require.NoError(t, err)
	require.NoError(t, engine.InitStore(ctx, st, g))
	b := new(store.Batch)
	disk.Chain{Store: st, Genesis: g.Hash()}.End(b, disk.Ends{Tip: chain.Tip{BlockNo: 9, Point: chain.Point{Slot: 1e6}}})
	_, err = st.Apply(ctx, b, store.Durable)
	require.NoError(t, err)
	err = recovery.Rejoin(ctx, restoredCopy(ctx, t, st), recovery.Config{Genesis: g, Key: keyOf(1), Stopped: g.Start})
	require.ErrorContains(t, err, "ahead of this clock")
}

func TestFollowerForgetsTheUndecidedVotesOfABackup(t *testing.T) {
	open := func(_ context.Context, g chain.Genesis, _ store.Store) (core.Config, error) { return core.NewConfig(g) }
	setup := nodetest.Setup{
		Validators: members, FullNodes: 1, Net: simnet.Config{Latency: 20 * time.Millisecond},
		Engine: catalog.Of(tendermint.Protocol(), "", nil).Engine,
	}
	require.NoError(t, nodetest.Simulate(1, setup, open, func(c *cluster) {
		c.Start(c.All()...)
		grow(c, 3*time.Second, c.All()...)
		c.Stop(2, 3)
		c.Sleep(10 * time.Second) // node 0 stores the prevote of node 1
		backup := c.Checkpoint(0)
		c.Stop(0, 1, members)
		for i, m := range c.At {
			cfg := recovery.Config{Genesis: c.Genesis, Key: m.Key, Stopped: env.Now(c.Ctx), Unsafe: true, Era: 1, Follower: i == members}
			require.NoError(c, c.Rejoin(i, backup, cfg))
		}
		c.Start(c.All()...)
		grow(c, 3*time.Second, c.All()...)
	}))
}

// The restore drops the block whose decision was being applied, and keeps that decision's proof.
func TestAllMembersRestartFromACheckpointInsideADecision(t *testing.T) {
	long.SkipUnlessWide(t)
	open := func(_ context.Context, g chain.Genesis, _ store.Store) (core.Config, error) { return core.NewConfig(g) }
	for name, p := range map[string]host.Protocol{
		"jolteon": jolteon.Protocol(), "broadcast": jolteon.BroadcastVotes.Protocol(), "leader": jolteon.LeaderVotes.Protocol(),
		"tendermint": tendermint.Protocol(),
	} {
		t.Run(name, func(t *testing.T) {
			setup := nodetest.Setup{
				Validators: members, Net: simnet.Config{Latency: 20 * time.Millisecond},
				Engine: catalog.Of(p, "", nil).Engine, Disk: &simdisk.Config{WriteTime: time.Millisecond},
			}
			require.NoError(t, nodetest.Simulate(1, setup, open, func(c *cluster) {
				c.Start(c.All()...)
				grow(c, 3*time.Second, 0)
				c.Reach(c.Height(0)+1, 0)
				height, backup := c.Height(0), c.Checkpoint(0)
				c.Stop(c.All()...)
				for i := range members {
					cfg := recovery.Config{Genesis: c.Genesis, Key: keyOf(i), Protocol: p, Stopped: env.Now(c.Ctx), Unsafe: true, Era: 1}
					require.NoError(c, c.Rejoin(i, backup, cfg))
				}
				c.Start(0)
				c.Sleep(time.Second)
				require.Equal(c, height-1, c.Height(0), "the checkpoint was taken inside a decision")
				c.Start(c.Except(0)...)
				grow(c, 3*time.Second, c.All()...)
			}))
		})
	}
}

// Without order votes, the proof of each block has the votes for its child.
func TestAllMembersRestartFromAProofWithLaterVotes(t *testing.T) {
	open := func(_ context.Context, g chain.Genesis, _ store.Store) (core.Config, error) { return core.NewConfig(g) }
	for _, variant := range []jolteon.Variant{jolteon.BroadcastVotes, jolteon.LeaderVotes} {
		t.Run(variant.String(), func(t *testing.T) {
			setup := nodetest.Setup{
				Validators: members, FullNodes: 1, Net: simnet.Config{Latency: 20 * time.Millisecond},
				Engine: catalog.Of(variant.Protocol(), "", nil).Engine,
			}
			require.NoError(t, nodetest.Simulate(1, setup, open, func(c *cluster) {
				c.Start(c.Except(members)...)
				grow(c, 3*time.Second, 0)
				backup := c.Checkpoint(0)
				c.Stop(c.Except(members)...)
				for i := range members {
					cfg := recovery.Config{Genesis: c.Genesis, Key: keyOf(i), Protocol: variant.Protocol(), Stopped: env.Now(c.Ctx), Unsafe: true, Era: 1}
					require.NoError(c, c.Rejoin(i, backup, cfg))
				}
				c.Start(0, 1) // no quorum: a restart must keep what the restore has written
				c.Sleep(2 * time.Second)
				c.Crash(0, 1)
				c.Start(c.All()...) // the full node catches up, and relays old certificates
				grow(c, 3*time.Second, c.All()...)
			}))
		})
	}
}
