package hosted_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

type (
	replica = node.Node[coin.State, coin.Transfer]
	config  = node.Config[coin.State, coin.Transfer]
)

// Sets of protocols.
const (
	bft     = "tendermint jolteon"
	decided = bft + " raft"
	every   = decided + " leaderschedule"

	// Only -long runs these.
	moreBFT = " modsmart smartbft algorand icc snowman"
	more    = moreBFT + " zab kraft"
)

// sample returns some protocols, or all with -long.
func sample(some, all string) string { return []string{some, all}[long.N(0, 1)] }

func protocol(name string) host.Protocol {
	return map[string]host.Protocol{
		"tendermint": tendermint.Protocol(), "jolteon": jolteon.Protocol(), "raft": raft.Protocol(), "zab": zab.Protocol(),
		"kraft": kraft.Protocol(), "smartbft": smartbft.Protocol(), "algorand": algorand.Protocol(), "icc": icc.Protocol(), "snowman": snowman.Protocol(),
		"mysticeti": mysticeti.Protocol(), "bullshark": bullshark.Protocol(), "modsmart": modsmart.Protocol(), "gasper": gasper.Protocol(),
	}[name]
}

const validators = 4 // nodes 0 to 3; nodes 4 and 5 have funded keys outside the genesis

func key(i int) sign.PrivateKey  { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }
func address(i int) coin.Address { return coin.AddressOf(key(i).Public()) }
func peer(i int) p2p.PeerID      { return p2p.PeerID(fmt.Sprint("n", i)) }

func genesisAt(start time.Time, slot time.Duration, epochSlots uint64) (g chain.Genesis, err error) {
	g = chain.Genesis{Network: "hosted", Start: start.UTC().Truncate(time.Millisecond), SlotLength: slot}
	var funds []coin.Allocation
	for i := range validators + 2 {
		if public := key(i).Public(); i < validators {
			g.Keys = append(g.Keys, public[:])
		}
		funds = append(funds, coin.Allocation{Address: address(i), Amount: 10_000})
	}
	g.Ledger, err = coin.EncodeGenesis(coin.Staking{EpochSlots: epochSlots}, funds)
	return g, err
}

// configOf returns a node whose state is on disk.
func configOf(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
	l, initial, err := coin.OpenLedger(ctx, g, st)
	if err != nil {
		return config{}, err
	}
	return config{
		Genesis: g, K: 4, Ledger: l, Initial: initial, Store: st, Peers: peers.NewLedger(peers.Config{}),
		States: l.States(), Encode: coin.EncodeState, Decode: l.Decoder(ctx), SnapshotEvery: 4,
		Mempool: mempool.Limits{CountMax: 256, HistoryMax: 256},
	}, nil
}

// member is one simulated machine.
type member struct {
	*simnode.Node
	disk     *simdisk.Disk
	store    store.Store
	running  *stm.Var[*replica]
	warnings error
	join     bool
	dial     []int // default: the validators
}

type cluster struct {
	*require.Assertions
	ctx     context.Context
	name    string
	genesis chain.Genesis
	net     *simnet.Net
	at      []*member
	tune    func(i int, c *config, h *hosted.Config)
	engine  func(i int, e *node.Engine)
}

// aborting fails a test from inside a simulation, which runtime.Goexit must not leave.
type aborting struct{ *testing.T }

func (aborting) FailNow() { panic("assertion failed") }

func simulate(t *testing.T, protocols string, body func(c *cluster)) {
	for name := range strings.FieldsSeq(protocols) {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(long.N(1, 5)) {
				r := sim.Run(seed, func(ctx context.Context) error {
					c := newCluster(ctx, t, name)
					defer c.crash(0, 1, 2, 3, 4, 5)
					body(c)
					return nil
				}, sim.StepsMax(20_000_000))
				require.NoError(t, r.Err, "seed %d", seed)
			}
		})
	}
}

func newCluster(ctx context.Context, t *testing.T, name string) *cluster {
	c := &cluster{
		Assertions: require.New(aborting{t}), ctx: ctx, name: name,
		net:  simnet.New(simnet.Config{Latency: 10 * time.Millisecond, Jitter: 2 * time.Millisecond}),
		tune: func(int, *config, *hosted.Config) {}, engine: func(int, *node.Engine) {},
	}
	c.slots(time.Second, 3)
	for i := range validators + 2 {
		c.at = append(c.at, &member{
			Node: simnode.New(ctx, string(peer(i)), simnode.Clock{}), dial: []int{0, 1, 2, 3},
			disk: simdisk.New(simdisk.Config{SyncTime: time.Millisecond}), running: stm.NewVar[*replica](nil),
		})
	}
	return c
}

func (c *cluster) slots(length time.Duration, epoch uint64) {
	var err error
	c.genesis, err = genesisAt(env.Now(c.ctx), length, epoch)
	c.NoError(err)
}

func (c *cluster) start(who ...int) {
	for _, i := range who {
		c.NoError(c.at[i].Start(c.ctx, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return c.live(ctx, s, i) })
		}))
	}
}

func (c *cluster) live(ctx context.Context, s *registry.Scope, i int) (err error) {
	m := c.at[i]
	if m.store, err = m.disk.Open(ctx); err != nil {
		return err
	}
	cfg, err := configOf(ctx, c.genesis, m.store)
	if err != nil {
		return err
	}
	if cfg.Network, err = c.net.Join(ctx, peer(i), simnet.NodeConfig{AcceptMax: 256}); err != nil {
		return err
	}
	for _, j := range m.dial {
		if j != i {
			cfg.Dial = append(cfg.Dial, string(peer(j)))
		}
	}
	cfg.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
		if e.Level() >= slog.LevelWarn {
			m.warnings = errors.Join(m.warnings, e.Err)
		}
	}
	h := hosted.Config{Genesis: c.genesis, Store: m.store, Recent: 4}
	if i < validators {
		h.Key = key(i)
	}
	c.tune(i, &cfg, &h)
	if p := protocol(c.name); p != nil {
		cfg.Engine, err = hosted.New(p, h)
	} else if isGadget(c.name) {
		cfg.Engine, err = gadgetEngine(c.name, h)
	} else {
		cfg.Engine, err = node.RoundRobin(node.RoundRobinConfig{Genesis: h.Genesis, Key: h.Key, Store: h.Store})
	}
	if err != nil {
		return err
	}
	if c.engine(i, cfg.Engine); m.join {
		if _, err := node.Join(ctx, cfg); err != nil {
			return err
		}
	}
	n, err := node.Start(ctx, s, cfg)
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { m.running.Set(tx, n); return nil })
}

func (c *cluster) crash(who ...int) {
	for _, i := range who {
		c.NoError(c.at[i].Crash(c.ctx))
		c.NoError(c.at[i].disk.PowerLoss(c.ctx))
		_ = c.net.Drop(c.ctx, peer(i)) // fails if it has not joined
		c.NoError(stm.Do(c.ctx, func(tx *stm.Tx) error { c.at[i].running.Set(tx, nil); return nil }))
	}
}

func query[T any](c *cluster, f func(*stm.Tx) T) T {
	v, err := stm.Query(c.ctx, f)
	c.NoError(err)
	return v
}

func (c *cluster) node(i int) *replica        { return c.at[i].running.Load(c.ctx) }
func (c *cluster) height(i int) chain.BlockNo { return query(c, c.node(i).Tip).BlockNo }
func (c *cluster) sleep(d time.Duration)      { c.NoError(env.Sleep(c.ctx, d)) }

// await waits for a condition at node i, and describes all nodes if it does not come.
func (c *cluster) await(i int, what string, holds func(tx *stm.Tx, n *replica) bool) {
	ctx, cancel := env.WithTimeout(c.ctx, 90*time.Second)
	defer cancel()
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		n := c.at[i].running.Get(tx)
		if n != nil && holds(tx, n) {
			return nil
		}
		tx.Check(!c.at[i].Up(tx))
		return errors.New("it has stopped")
	})
	if err != nil {
		c.FailNow(fmt.Sprintf("node %d: %s: %v%s", i, what, err, query(c, c.describe)))
	}
}

func (c *cluster) describe(tx *stm.Tx) (text string) {
	for i, m := range c.at {
		text += fmt.Sprintf("\n%d: error %v, warnings %.300v", i, m.Err(tx), m.warnings)
		if n := m.running.Get(tx); n != nil {
			s, _ := n.Consensus(tx)
			text += fmt.Sprintf(", at %v, %s", n.Tip(tx), s.Explain(nil))
		}
	}
	return text
}

func (c *cluster) reach(height chain.BlockNo, who ...int) {
	for _, i := range who {
		c.await(i, fmt.Sprint("height ", height), func(tx *stm.Tx, n *replica) bool { return n.Tip(tx).BlockNo >= height })
	}
}

// ended waits until node i has stopped, and returns why.
func (c *cluster) ended(i int) error {
	until := env.Now(c.ctx).Add(time.Minute)
	return query(c, func(tx *stm.Tx) error { tx.Check(!c.at[i].Up(tx) || env.Reached(tx, until)); return c.at[i].Err(tx) })
}

// send submits a transaction of key from at a node, and waits for its block.
func (c *cluster) send(at, from int, t coin.Transfer) {
	t.Fee = 1
	id, err := c.node(at).Pool().Submit(c.ctx, coin.Sign(key(from), c.genesis.Hash(), t).Bytes())
	c.NoError(err)
	c.await(at, "inclusion", func(tx *stm.Tx, n *replica) bool { return n.Pool().Status(tx, id).Stage == mempool.Included })
}

func (c *cluster) weighs(at, who int, weight uint64) {
	c.await(at, fmt.Sprint("weight of ", who), func(tx *stm.Tx, n *replica) bool { return n.Epoch(tx).WeightOf(key(who).Public()) == weight })
}

func (c *cluster) lightClient(cfg light.Config) *light.Client {
	var err error
	cfg.Genesis = c.genesis
	cfg.Verifier, err = light.NewVerifier(protocol(c.name), c.genesis)
	c.NoError(err)
	client, err := light.New(cfg)
	c.NoError(err)
	return client
}

// unblamed checks that these nodes have recorded no violation.
func (c *cluster) unblamed(who ...int) {
	for _, i := range who {
		c.Empty(query(c, c.node(i).Violations), "node %d", i)
	}
}
