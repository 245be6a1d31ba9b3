package healing

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type config = node.Config[coin.State, coin.Transfer]

// cluster is a simulated network.
type cluster struct {
	*nodetest.Cluster[coin.State, coin.Transfer]
	*require.Assertions
	entry  catalog.Entry
	adjust func(i int, cfg *config) // may be nil

	health map[int]*health.Monitor // of each node's last start
	disks  map[int]int             // how many each node has lost
	signed map[position]signature
	backup []byte
}

// position is a place at which a key may sign once.
type position struct {
	node                 int
	epoch, height, round uint64
	step                 string
}

// signature stands for what was signed. Events hide the value of a vote, so a vote from another disk
// counts as a different one.
type signature struct {
	disk int
	body chain.Hash
}

const stepForge = "forged block"

func simulate(t *testing.T, e catalog.Entry, seed uint64, script func(*cluster)) {
	setup := nodetest.Setup{
		Validators: validatorsOf(e), FullNodes: 1, Engine: e.Engine, Disk: &simdisk.Config{SyncTime: time.Millisecond},
		Net: simnet.Config{Latency: 10 * time.Millisecond}, Link: simnet.NodeConfig{AcceptMax: 256},
	}
	require.NoError(t, nodetest.Simulate(seed, setup, nodetest.OpenCoin, func(nodes *nodetest.Cluster[coin.State, coin.Transfer]) {
		c := &cluster{Cluster: nodes, Assertions: require.New(nodes), entry: e, signed: map[position]signature{}}
		c.health, c.disks = map[int]*health.Monitor{}, map[int]int{}
		c.Tune, c.Timeout = c.tune, 3*time.Minute
		c.fund(nodetest.Funds(len(c.At), 10_000), []uint64{10, 1000}[seed%2]) // the set changes while the victim is away, or not
		script(c)
	}))
}

func (c *cluster) fund(funds []coin.Allocation, epochSlots uint64) {
	var err error
	c.Genesis.Ledger, err = coin.EncodeGenesis(coin.Staking{EpochSlots: epochSlots}, funds)
	c.NoError(err)
}

func depthOf(e catalog.Entry) int {
	switch {
	case e.Traits.Ticks:
		return 32
	case e.Traits.Forks:
		return 8
	}
	return 4
}

func (c *cluster) tune(i int, cfg *config, engine *catalog.EngineConfig) {
	c.health[i] = health.NewMonitor()
	cfg.K, cfg.Retain, cfg.RetryMax, cfg.Health, engine.Recent = depthOf(c.entry), 8, time.Second, c.health[i], 4
	cfg.Trace.Forger = func(_ context.Context, e leaderschedule.Event) {
		if e.Block.BlockNo > 0 {
			c.sign(position{node: i, round: uint64(e.Slot), step: stepForge}, e.Block.Point.Hash)
		}
	}
	key := nodetest.Key(i).Public()
	cfg.Trace.Consensus = func(ctx context.Context, e host.Event) {
		if e.Kind != host.EventFact || e.Member != consensus.ID(key[:]) {
			return
		}
		if c.entry.Traits.Merges {
			e.Height = 0
		}
		if s := stm.Peek(ctx, c.statusOf(i)); s.voting { // otherwise it only relays
			c.sign(position{i, e.Epoch, e.Height, e.Round, e.Step}, e.Body)
		}
	}
	if c.adjust != nil {
		c.adjust(i, cfg)
	}
}

func (c *cluster) sign(at position, body chain.Hash) {
	now := signature{c.disks[at.node], body}
	if before, ok := c.signed[at]; ok && before != now {
		c.Network.Errorf("signed twice at %+v: %v, then %v", at, before, now)
	}
	c.signed[at] = now
}

func (c *cluster) start(who ...int) { c.Start(who...) }
func (c *cluster) kill(who ...int)  { c.Crash(who...) }
func (c *cluster) wipe(i int)       { c.Wipe(i); c.disks[i]++ }
func (c *cluster) backUp(i int)     { c.backup = c.Checkpoint(i) }

// condition waits until node i, which has just been started or runs, reports a cause.
func (c *cluster) condition(i int, kind health.Kind, cause string) (found health.Condition) {
	c.Sleep(time.Millisecond)
	c.Within(c.Timeout, cause, func(tx *stm.Tx) bool {
		found, _ = c.health[i].Get(tx, kind)
		return strings.Contains(found.Cause, cause)
	})
	return found
}

func (c *cluster) killWhileSyncing(i int) {
	c.Start(i)
	c.condition(i, health.Syncing, "installing")
	c.Sleep(time.Duration(env.Rand(c.Ctx).Int64N(int64(8 * time.Millisecond))))
	c.Crash(i)
}

var errKilled = errors.New("killed")

// dying is a store that fails after some writes.
type dying struct {
	store.Store
	writes int
}

func (d *dying) Apply(ctx context.Context, b *store.Batch, durability store.Durability) (*store.Ticket, error) {
	if d.writes--; d.writes < 0 {
		return nil, errKilled
	}
	return d.Store.Apply(ctx, b, durability)
}

// restore kills an attempt at each of its writes in turn, on the same disk.
func (c *cluster) restore(i int, all bool) {
	m := c.At[i]
	cfg := recovery.Config{Genesis: c.Genesis, Key: m.Key, Protocol: c.entry.Protocol, Stopped: env.Now(c.Ctx), ClockSkew: 1, Unsafe: all}
	if all {
		cfg.Era = 1
	}
	checkpoint := c.backup
	if !all {
		c.await("a checkpoint that is new enough", func() bool {
			checkpoint = c.Checkpoint(0)
			err := c.Rejoin(i, checkpoint, cfg)
			c.Wipe(i)
			if errors.Is(err, recovery.ErrTooOld) {
				c.Sleep(2 * time.Second)
				return false
			}
			c.NoError(err)
			return true
		})
	} else if !c.entry.Traits.Merges { // the lost heights are decided again, but no slot or round of a DAG is
		maps.DeleteFunc(c.signed, func(at position, _ signature) bool { return at.step != stepForge })
	}
	for writes := 1; ; writes++ {
		disk, err := m.Disk.Open(c.Ctx)
		c.NoError(err)
		if writes > 1 {
			c.Error(store.CheckRestored(disk), "a node would start on a half-restored store")
		}
		st := &dying{disk, writes}
		if _, err = store.Restore(c.Ctx, st, bytes.NewReader(checkpoint)); err == nil {
			err = recovery.Rejoin(c.Ctx, st, cfg)
		}
		c.Must(m.PowerLoss(c.Ctx))
		if !errors.Is(err, errKilled) {
			c.NoError(err)
			return
		}
	}
}

func (c *cluster) statusOf(i int) func(*stm.Tx) status {
	return func(tx *stm.Tx) status {
		n := c.Running(tx, i)
		if n == nil {
			return status{}
		}
		s, _ := n.Consensus(tx)
		return status{uint64(n.Tip(tx).BlockNo), uint64(n.Finalized(tx).BlockNo), uint64(n.Chain().Base(tx).BlockNo), n.Forged(tx), s.Voting}
	}
}

func (c *cluster) status(i int) status {
	c.Must(nodetest.Query(c, c.At[i].Err))
	return nodetest.Query(c, c.statusOf(i))
}

func (c *cluster) await(what string, holds func() bool) {
	for due := env.Now(c.Ctx).Add(c.Timeout); !holds(); c.Sleep(210 * time.Millisecond) {
		if env.Now(c.Ctx).After(due) {
			c.Must(errors.New("waited in vain for " + what))
		}
	}
}

func (c *cluster) check(who ...int) {
	c.await("one final block", func() bool {
		finals := map[chain.Tip]bool{}
		for _, i := range who {
			finals[nodetest.Query(c, c.Node(i).Finalized)] = true
		}
		return len(finals) == 1
	})
	for _, i := range who {
		c.Empty(nodetest.Query(c, c.Node(i).Equivocations))
	}
	c.Unblamed(who...)
}
