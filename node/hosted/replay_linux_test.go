package hosted_test

import (
	"context"
	"flag"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

var replayBlocks = flag.Int("replay.blocks", 2048, "empty blocks in BenchmarkReplay; it has one full block for each 64")

const (
	replaySenders  = 50
	replayPayments = 1000 // in a full block
)

// BenchmarkReplay has a new node with a Pebble store replay a chain of four validators from one of them.
// The clock runs from the node's first block to its last. Both nodes run in this process, so "cores"
// includes the serving one.
func BenchmarkReplay(b *testing.B) {
	for _, name := range []string{"tendermint", "jolteon", "mysticeti", "raft"} {
		b.Run(name+"/empty", func(b *testing.B) { recordChain(b, name, *replayBlocks, 0).measure(b) })
		b.Run(name+"/full", func(b *testing.B) { recordChain(b, name, *replayBlocks/64, replayPayments).measure(b) })
	}
}

// recordedChain is the store of validator 0, after a simulation.
type recordedChain struct {
	protocol string
	genesis  chain.Genesis
	store    *store.Memory
	height   chain.BlockNo
}

func openReplayLedger(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
	cfg, err := nodetest.OpenCoin(ctx, g, st)
	cfg.K, cfg.SnapshotEvery, cfg.Mempool = 64, 0, mempool.Limits{}
	return cfg, err
}

func recordChain(b *testing.B, name string, blocks, payments int) recordedChain {
	r := recordedChain{protocol: name}
	setup := nodetest.Setup{Validators: validators, Engine: engineOf(name), Net: simnet.Config{Latency: time.Millisecond}}
	require.NoError(b, nodetest.Simulate(1, setup, openReplayLedger, func(c *nodetest.Cluster[coin.State, coin.Transfer]) {
		var err error
		c.Genesis.Ledger, err = coin.EncodeGenesis(coin.Staking{EpochSlots: 1 << 20}, nodetest.Funds(replaySenders, 1<<30))
		c.Must(err)
		// The replay runs in real time, and under a DAG it would wait for slots that have not begun.
		past := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
		for _, m := range c.At {
			m.StepClock(past.Sub(c.Genesis.Start))
		}
		c.Genesis.Start = past
		c.Start(c.All()...)
		c.Reach(1, c.All()...)
		for block := range blocks {
			for i := range payments {
				nonce := uint64((block*payments + i) / replaySenders)
				t := coin.Transfer{To: address(replaySenders + i), Amount: 1, Fee: 1, Nonce: nonce}
				raw := coin.Sign(key(i%replaySenders), c.Genesis.Hash(), t).Bytes()
				if i < payments-1 {
					c.Submit(0, raw)
				} else {
					c.Include(0, raw)
				}
			}
			c.Reach(chain.BlockNo(block+1), 0)
		}
		r.genesis, r.store, r.height = c.Genesis, c.At[0].Memory, c.Height(0)
		c.Reach(r.height+1, 0)
		c.Stop(c.All()...)
	}))
	return r
}

func (r recordedChain) measure(b *testing.B) {
	var sum replayCost
	for b.Loop() {
		require.NoError(b, registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			return r.replay(ctx, s, b.TempDir(), &sum)
		}))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(sum.wall.Microseconds())/float64(sum.blocks), "µs/block")
	b.ReportMetric(float64(sum.cpu.Microseconds())/float64(sum.blocks), "cpu-µs/block")
	b.ReportMetric(sum.cpu.Seconds()/sum.wall.Seconds(), "cores")
	b.ReportMetric(float64(sum.blocks)/float64(sum.moves), "blocks/move")
}

type replayCost struct {
	wall, cpu     time.Duration
	blocks, moves uint64
}

// replay adds the cost of one replay to sum.
func (r *recordedChain) replay(ctx context.Context, s *registry.Scope, dir string, sum *replayCost) error {
	net := simnet.New(simnet.Config{})
	r.store = r.store.Reopen()
	if _, err := r.start(ctx, s, net, 0, hosted.Config{Store: r.store, Key: key(0)}); err != nil {
		return err
	}
	db, err := pebble.Open(s, dir, pebble.Config{})
	if err != nil {
		return err
	}
	n, err := r.start(ctx, s, net, validators, hosted.Config{Store: db})
	if err != nil {
		return err
	}
	from, err := costAt(ctx, n, 1)
	if err != nil {
		return err
	}
	to, err := costAt(ctx, n, r.height)
	if err != nil {
		return err
	}
	if to.blocks == from.blocks {
		return fmt.Errorf("the first move has brought all %d blocks: raise -replay.blocks", to.blocks)
	}
	sum.wall += to.wall - from.wall
	sum.cpu += to.cpu - from.cpu
	sum.blocks += to.blocks - from.blocks
	sum.moves += to.moves - from.moves
	return nil
}

// costAt waits for a height, and reads the clocks and the node's counters.
func costAt(ctx context.Context, n *replica, height chain.BlockNo) (at replayCost, err error) {
	stats, err := stm.Query(ctx, func(tx *stm.Tx) chainsel.Stats {
		tx.Check(n.Tip(tx).BlockNo >= height)
		return n.Chain().Stats(tx)
	})
	if err != nil {
		return at, err
	}
	var usage syscall.Rusage
	err = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	cpu := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	return replayCost{time.Duration(time.Now().UnixNano()), cpu, stats.Selected, stats.Moves}, err
}

func (r *recordedChain) start(ctx context.Context, s *registry.Scope, net *simnet.Net, i int, h hosted.Config) (*replica, error) {
	cfg, err := openReplayLedger(ctx, r.genesis, h.Store)
	if err != nil {
		return nil, err
	}
	h.Genesis = r.genesis
	if cfg.Engine, err = engineOf(r.protocol)(h); err != nil {
		return nil, err
	}
	if cfg.Network, err = net.Join(ctx, nodetest.ID(i), simnet.NodeConfig{}); err != nil {
		return nil, err
	}
	cfg.Genesis, cfg.Store, cfg.Peers = r.genesis, h.Store, peers.NewLedger(peers.Config{})
	cfg.CatchUp.TrustPeriod = light.Forever
	if i > 0 {
		cfg.Dial = []string{string(nodetest.ID(0))}
	}
	return node.Start(ctx, s, cfg)
}
