package praosengine_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/praosengine"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type (
	replica = node.Node[coin.State, coin.Transfer]
	config  = node.Config[coin.State, coin.Transfer]
)

const validators, machines = 3, 5

func key(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }
func peer(i int) p2p.PeerID     { return p2p.PeerID(fmt.Sprint("n", i)) }

type machine struct {
	*simnode.Node
	*replica
	disk     *simdisk.Disk
	engine   praosengine.Config
	tune     func(*config)
	join     bool
	orReplay bool // after a Join that finds no state
	warnings error
}

type cluster struct {
	*require.Assertions
	ctx     context.Context
	k       int
	genesis chain.Genesis
	net     *simnet.Net
	at      []machine
}

// aborting fails a test from inside a simulation, which runtime.Goexit must not leave.
type aborting struct{ *testing.T }

func (aborting) FailNow() { panic("assertion failed") }

// setup describes a cluster. The first of its machines are the validators.
type setup struct {
	seed                    uint64
	k, validators, machines int
	epochSlots              uint64
	links                   simnet.Config
	disks                   simdisk.Config
}

// simulate runs body on links of fixed delay.
func simulate(t *testing.T, k int, epochSlots uint64, body func(c *cluster)) {
	links := simnet.Config{Latency: 10 * time.Millisecond}
	setup{seed: 1, k: k, validators: validators, machines: machines, epochSlots: epochSlots, links: links}.run(t, body)
}

// run simulates body. Slots last a second, and body starts in the middle of one.
func (s setup) run(t *testing.T, body func(c *cluster)) {
	r := sim.Run(s.seed, func(ctx context.Context) (err error) {
		c := &cluster{Assertions: require.New(aborting{t}), ctx: ctx, k: s.k, net: simnet.New(s.links), at: make([]machine, s.machines)}
		c.genesis = chain.Genesis{Network: "praos", Start: env.Now(ctx).UTC().Add(-time.Second / 2), SlotLength: time.Second}
		var funds []coin.Allocation
		for i := range c.at {
			c.at[i] = machine{Node: simnode.New(ctx, string(peer(i)), simnode.Clock{}), disk: simdisk.New(s.disks), tune: func(*config) {}}
			public := key(i).Public()
			if funds = append(funds, coin.Allocation{Address: coin.AddressOf(public), Amount: 10_000}); i < s.validators {
				c.genesis.Keys, c.at[i].engine.Key = append(c.genesis.Keys, public[:]), key(i)
			}
		}
		c.genesis.Ledger, err = coin.EncodeGenesis(coin.Staking{EpochSlots: s.epochSlots}, funds)
		c.NoError(err)
		defer func() {
			for i := range c.at {
				c.crash(i)
			}
		}()
		body(c)
		return nil
	}, sim.StepsMax(50_000_000))
	require.NoError(t, r.Err)
}

func (c *cluster) start(i int, dial ...int) {
	c.NoError(c.at[i].Start(c.ctx, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return c.boot(ctx, s, i, dial) })
	}))
}

func (c *cluster) startValidators() {
	c.start(0)
	c.start(1, 0)
	c.start(2, 0, 1)
}

func (c *cluster) boot(ctx context.Context, s *registry.Scope, i int, dial []int) error {
	m := &c.at[i]
	st, err := m.disk.Open(ctx)
	c.NoError(err)
	l, initial, err := coin.OpenLedger(ctx, c.genesis, st)
	c.NoError(err)
	cfg := config{
		Genesis: c.genesis, K: c.k, Ledger: l, Initial: initial, Store: st, Peers: peers.NewLedger(peers.Config{}), RetryMax: time.Second,
		States: l.States(), Encode: coin.EncodeState, Decode: l.Decoder(ctx), SnapshotEvery: 4, Mempool: mempool.Limits{CountMax: 64, HistoryMax: 64},
	}
	cfg.Network, err = c.net.Join(ctx, peer(i), simnet.NodeConfig{AcceptMax: 256})
	c.NoError(err)
	for _, j := range dial {
		cfg.Dial = append(cfg.Dial, string(peer(j)))
	}
	cfg.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
		if e.Kind == node.EngineWarning || e.Kind == node.Mismatched {
			m.warnings = errors.Join(m.warnings, e.Err)
		}
	}
	m.engine.Genesis, m.engine.Store = c.genesis, st
	if cfg.Engine, err = praosengine.New(m.engine); err != nil {
		return err
	}
	if m.tune(&cfg); m.join {
		if _, err := node.Join(ctx, cfg); err != nil && (!m.orReplay || !errors.Is(err, node.ErrNotJoined)) {
			return err
		}
	}
	m.replica, err = node.Start(ctx, s, cfg)
	return err
}

func (c *cluster) crash(who ...int) {
	for _, i := range who {
		c.NoError(c.at[i].Crash(c.ctx))
		c.NoError(c.at[i].disk.PowerLoss(c.ctx))
		_ = c.net.Drop(c.ctx, peer(i)) // fails if it has not joined
	}
}

func query[T any](c *cluster, f func(*stm.Tx) T) T {
	v, err := stm.Query(c.ctx, f)
	c.NoError(err)
	return v
}

func (c *cluster) pass(slots int)   { c.NoError(env.Sleep(c.ctx, time.Duration(slots)*time.Second)) }
func (c *cluster) height(i int) int { return int(c.tip(i).BlockNo) }
func (c *cluster) forged(i int) int { return int(query(c, c.at[i].Forged)) }

func (c *cluster) tip(i int) chain.Tip {
	c.NoError(query(c, c.at[i].Err), "node %d", i)
	return query(c, c.at[i].Tip)
}

// agree checks that nodes have the same tip and have blamed nobody.
func (c *cluster) agree(who ...int) {
	for _, i := range who {
		c.Equal(c.tip(who[0]).String(), c.tip(i).String(), "node %d", i)
		c.Empty(query(c, c.at[i].Violations), "node %d", i)
	}
}

// blocksBy counts a validator's blocks on the chain of node 0.
func (c *cluster) blocksBy(validator int) (count int) {
	for n := range c.tip(0).BlockNo {
		h, err := c.at[0].Chain().At(c.ctx, n+1)
		c.NoError(err)
		if praos.Author(h) == key(validator).Public() {
			count++
		}
	}
	return count
}

func (c *cluster) bond(at, who int, amount uint64) {
	_, err := c.at[at].Pool().Submit(c.ctx, coin.Sign(key(who), c.genesis.Hash(), coin.Transfer{Kind: coin.Bond, Amount: amount, Fee: 1}).Bytes())
	c.NoError(err)
}
