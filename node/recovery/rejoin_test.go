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

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const members = 4

var errStop = errors.New("stop")

type engine = func(order.Config) (node.Order, error)

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func genesisAt(start time.Time) chain.Genesis {
	g := chain.Genesis{Network: "test", Start: start.UTC().Truncate(time.Millisecond), SlotLength: time.Second}
	for i := range members {
		public := keyOf(i).Public()
		g.Keys = append(g.Keys, public[:])
	}
	return g
}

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

// cluster is a simulated network whose members are stopped and started one by one.
type cluster struct {
	t       *testing.T
	engine  engine
	genesis chain.Genesis
	net     *simnet.Net
	scope   *registry.Scope
	stores  [members]store.Store
	nodes   [members]*core.Node // nil while stopped
	stop    [members]func()
}

func (c *cluster) start(ctx context.Context, i int, st store.Store) {
	c.stores[i] = st
	stopped := stm.NewVar(false)
	task := registry.Fork(c.scope, "member", func(ctx context.Context) (bool, error) {
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			if err := c.run(ctx, s, i); err != nil {
				return err
			}
			return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(stopped.Get(tx)); return errStop })
		})
		return ctx.Err() != nil || assert.ErrorIs(c.t, err, errStop), nil
	})
	c.stop[i] = func() {
		assert.NoError(c.t, stm.Do(ctx, func(tx *stm.Tx) error { stopped.Set(tx, true); return nil }))
		_, err := task.Wait(ctx)
		assert.NoError(c.t, err)
		c.nodes[i] = nil
	}
}

func (c *cluster) run(ctx context.Context, s *registry.Scope, i int) error {
	cfg, err := core.NewConfig(c.genesis)
	if err != nil {
		return err
	}
	link, err := registry.Acquire(s, "network", func(ctx context.Context) (*simnet.Node, error) {
		return c.net.Join(ctx, p2p.PeerID(fmt.Sprint("n", i)), simnet.NodeConfig{})
	}, func(_ context.Context, n *simnet.Node) error { n.Leave(); return nil })
	if err != nil {
		return err
	}
	cfg.Store, cfg.Network, cfg.Peers, cfg.Key = c.stores[i], link.Value(), peers.NewLedger(peers.Config{}), keyOf(i)
	for j := 1; j < members; j++ {
		cfg.Dial = append(cfg.Dial, fmt.Sprint("n", (i+j)%members))
	}
	if cfg.Order, err = c.engine(order.Config{Genesis: c.genesis, Key: keyOf(i), Store: cfg.Store, Recent: 8}); err != nil {
		return err
	}
	c.nodes[i], err = node.Start(ctx, s, cfg)
	return err
}

// grow waits, and then asserts that all running members agree on a new block without misconduct.
func (c *cluster) grow(ctx context.Context, d time.Duration) {
	assert.NoError(c.t, env.Sleep(ctx, d))
	now := c.genesis.SlotAt(env.Now(ctx))
	ctx, cancel := env.WithTimeout(ctx, time.Minute)
	defer cancel()
	assert.NoError(c.t, stm.Do(ctx, func(tx *stm.Tx) error {
		tips := map[chain.Tip]bool{}
		for _, n := range c.nodes {
			if n == nil {
				continue
			}
			if len(n.Violations(tx))+len(n.Equivocations(tx)) > 0 {
				return fmt.Errorf("misconduct: %v %v", n.Violations(tx), n.Equivocations(tx))
			}
			tips[n.Tip(tx)] = true
			tx.Check(n.Tip(tx).Point.Slot > now)
		}
		tx.Check(len(tips) == 1)
		return nil
	}))
}

func simulate(t *testing.T, body func(ctx context.Context, c *cluster, victim int)) {
	for name, e := range map[string]engine{"raft": order.Raft, "tendermint": order.Tendermint} {
		for i := range long.N(members, 10*members) {
			t.Run(fmt.Sprint(name, i), func(t *testing.T) {
				result := sim.Run(uint64(1+i/members), func(ctx context.Context) error {
					return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
						c := &cluster{t: t, engine: e, genesis: genesisAt(env.Now(ctx)), scope: s}
						c.net = simnet.New(simnet.Config{Latency: 20 * time.Millisecond})
						for i := range members {
							c.start(ctx, i, store.NewMemory())
						}
						c.grow(ctx, 5*time.Second)
						body(ctx, c, i%members)
						return errStop
					})
				})
				require.ErrorIs(t, result.Err, errStop)
			})
		}
	}
}

func TestRejoinedMemberVotesAgain(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, victim int) {
		t, donor := c.t, (victim+1)%members
		backup := restoredCopy(ctx, t, c.stores[victim])
		c.stop[victim]()
		cfg := recovery.Config{Genesis: c.genesis, Key: keyOf(victim), Stopped: env.Now(ctx)}
		assert.ErrorIs(t, recovery.Rejoin(ctx, backup, cfg), recovery.ErrTooOld)
		assert.ErrorIs(t, node.InitStore(ctx, backup, c.genesis, nil), store.ErrRestored)
		assert.ErrorIs(t, recovery.Rejoin(ctx, restoredCopy(ctx, t, c.stores[donor]), cfg), recovery.ErrTooOld)

		c.grow(ctx, 8*time.Second)
		c.grow(ctx, 0)
		fresh := restoredCopy(ctx, t, c.stores[donor])
		assert.NoError(t, recovery.Rejoin(ctx, fresh, cfg))
		c.grow(ctx, time.Second)
		c.start(ctx, victim, fresh)
		c.grow(ctx, time.Second)
		c.stop[donor]() // now every quorum needs the rejoined member
		c.grow(ctx, time.Second)
	})
}

func TestAllMembersRestartFromOneCheckpoint(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, source int) {
		backup := restoredCopy(ctx, c.t, c.stores[source])
		c.grow(ctx, time.Second)
		for _, stop := range c.stop {
			stop()
		}
		for i := range members {
			st := restoredCopy(ctx, c.t, backup)
			cfg := recovery.Config{Genesis: c.genesis, Key: keyOf(i), Stopped: env.Now(ctx), Unsafe: true}
			assert.NoError(c.t, recovery.Rejoin(ctx, st, cfg))
			if protocol, _ := node.StoredConsensus(st, c.genesis); protocol == "tendermint" {
				decided, err := tendermint.ForgetUndecided(ctx, st)
				ends, _, endsErr := disk.Chain{Store: st, Genesis: c.genesis.Hash()}.Ends()
				assert.NoError(c.t, errors.Join(err, endsErr))
				assert.EqualValues(c.t, decided, ends.Tip.BlockNo)
			}
			c.start(ctx, i, st)
		}
		c.grow(ctx, time.Second)
	})
}

func TestRestoredLeaderSkipsSlotsItMayHaveSigned(t *testing.T) {
	ctx, g, original := t.Context(), genesisAt(time.Unix(1e9, 0)), store.NewMemory()
	require.NoError(t, node.InitStore(ctx, original, g, nil))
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
	raft, err := order.Raft(order.Config{Genesis: g, Key: keyOf(0), Store: st})
	require.NoError(t, err)
	require.NoError(t, node.InitStore(ctx, st, g, raft))
	b := new(store.Batch)
	disk.Chain{Store: st, Genesis: g.Hash()}.End(b, disk.Ends{Tip: chain.Tip{BlockNo: 9, Point: chain.Point{Slot: 1e6}}})
	_, err = st.Apply(ctx, b, store.Durable)
	require.NoError(t, err)
	err = recovery.Rejoin(ctx, restoredCopy(ctx, t, st), recovery.Config{Genesis: g, Key: keyOf(1), Stopped: g.Start})
	require.ErrorContains(t, err, "ahead of this clock")
}
