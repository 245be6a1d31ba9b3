package kvledger_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func usage() (cpu time.Duration, peakBytes int64) {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // cannot fail with these arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), int64(u.Maxrss) << 10
}

func numbered(i int) sign.PublicKey { return sign.PublicKey(chain.HashOf(fmt.Append(nil, i))) }

func opener(app kvledger.App[op], tune func(*config)) nodetest.Opener[kvledger.State, kvledger.Tx] {
	return func(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
		cfg, err := app.Open(ctx, spec.Node{Genesis: g, Store: st})
		tune(&cfg)
		return cfg, err
	}
}

// withNodes runs Tendermint validators on Pebble, in real time, until body returns.
func withNodes[S, X any](b *testing.B, count int, genesis []byte, open nodetest.Opener[S, X], idle time.Duration,
	body func(context.Context, chain.Hash, []*node.Node[S, X])) {
	err := registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
		var db store.Store
		setup := nodetest.Setup{Validators: count, Engine: must(builtin.Catalog().Lookup("tendermint")).Engine}
		c := nodetest.New(ctx, setup, func(ctx context.Context, g chain.Genesis, _ store.Store) (node.Config[S, X], error) {
			db = must(pebble.Open(s, b.TempDir(), pebble.Config{}))
			return open(ctx, g, db)
		})
		c.Genesis.Ledger, c.Genesis.SlotLength = genesis, 10*time.Millisecond
		c.Tune = func(_ int, cfg *node.Config[S, X], e *catalog.EngineConfig) {
			cfg.Store, cfg.K = db, 64
			e.Store, e.Timeout, e.Idle = db, 10*time.Second, idle
		}
		var nodes []*node.Node[S, X]
		for _, i := range c.All() {
			nodes = append(nodes, must(c.Launch(ctx, s, i, must(c.Config(ctx, i)))))
		}
		body(ctx, c.Genesis.Hash(), nodes)
		return io.EOF // ends the nodes
	})
	require.ErrorIs(b, err, io.EOF)
}

// BenchmarkPayments sends 40,000 payments from 500 accounts to 5,000 others through four Tendermint
// nodes on Pebble, in one process. Compare payments per CPU second, which other load affects least.
func BenchmarkPayments(b *testing.B) {
	const senders, recipients = 500, 5000
	b.Run("staked coin", func(b *testing.B) {
		genesis := must(coin.EncodeGenesis(coin.Staking{EpochSlots: 1 << 30}, nodetest.Funds(senders, funds)))
		open := func(ctx context.Context, g chain.Genesis, st store.Store) (node.Config[coin.State, coin.Transfer], error) {
			cfg, err := nodetest.OpenCoin(ctx, g, st)
			cfg.SnapshotEvery, cfg.Mempool = 16, mempool.Limits{} // as in the testnet
			return cfg, err
		}
		benchmarkNodes(b, genesis, open, func(g chain.Hash, i int) []byte {
			return coin.Sign(key(i%senders), g, coin.Transfer{To: coin.AddressOf(numbered(i % recipients)), Amount: 1, Fee: 1, Nonce: uint64(i / senders)}).Bytes()
		})
	})
	for _, name := range []string{"kvledger", "kvledger without index"} {
		b.Run(name, func(b *testing.B) {
			app := bank(nil)
			open := opener(app, func(cfg *config) { cfg.NoIndex = name != "kvledger" })
			benchmarkNodes(b, app.Genesis(funded(senders)), open, func(g chain.Hash, i int) []byte {
				e := kvledger.Envelope{Genesis: g, Key: key(i % senders), Fee: 1, Nonce: uint64(i / senders)}
				return must(app.Sign(e, op{Pay: &payment{numbered(i % recipients), 1}}))
			})
		})
	}
}

func benchmarkNodes[S, X any](b *testing.B, genesis []byte, open nodetest.Opener[S, X], signed func(chain.Hash, int) []byte) {
	for b.Loop() {
		withNodes(b, 4, genesis, open, time.Minute, func(ctx context.Context, hash chain.Hash, nodes []*node.Node[S, X]) {
			measurePayments(ctx, b, hash, nodes, signed)
		})
	}
}

func measurePayments[S, X any](ctx context.Context, b *testing.B, hash chain.Hash, nodes []*node.Node[S, X], signed func(chain.Hash, int) []byte) {
	const payments, batch, inFlight = 40_000, 1000, 4000
	raws := make([][]byte, payments)
	for i := range raws {
		raws[i] = signed(hash, i)
	}
	start := time.Now()
	before, _ := usage()
	for sent := 0; sent < payments+inFlight; sent += batch {
		for _, n := range nodes {
			must(stm.Query(ctx, func(tx *stm.Tx) bool {
				tx.Check(sent < inFlight || n.Pool().Status(tx, chain.HashOf(raws[sent-inFlight+batch-1])).Stage == mempool.Included)
				return true
			}))
		}
		for _, r := range nodes[0].Pool().SubmitBatch(ctx, raws[min(sent, payments):min(sent+batch, payments)]) {
			must(r, r.Err)
		}
	}
	after, _ := usage()
	b.ReportMetric(payments/time.Since(start).Seconds(), "payments/s")
	b.ReportMetric(payments/(after-before).Seconds(), "payments/cpu-s")
}

// BenchmarkAccounts sends payments from 500 accounts to recipients all over the state, through one node.
// The run is too short for pruning.
func BenchmarkAccounts(b *testing.B) {
	const senders = 500
	for _, accounts := range []int{10_000, long.N(100_000, 1_000_000)} {
		app := bank(nil)
		app.ChargeBySender = true
		fund := app.Init
		app.Init = func(c *kvledger.Context, g kvledger.Genesis) error {
			for i := range accounts {
				balances.Set(c, numbered(i), 1)
			}
			return fund(c, g)
		}
		open := opener(app, func(cfg *config) { cfg.RetainStates = 0 })
		signed := func(g chain.Hash, i int) []byte {
			e := kvledger.Envelope{Genesis: g, Key: key(i % senders), Fee: 1, Nonce: uint64(i / senders)}
			return must(app.Sign(e, op{Pay: &payment{numbered(i % accounts), 1}}))
		}
		b.Run(fmt.Sprint(accounts), func(b *testing.B) {
			for b.Loop() {
				withNodes(b, 1, app.Genesis(funded(senders)), open, 200*time.Millisecond, func(ctx context.Context, hash chain.Hash, nodes []*replica) {
					must(0, stm.Await(ctx, func(tx *stm.Tx) bool { // until the accounts are on disk
						return nodes[0].Chain().Snapshot(tx).BlockNo > 16
					}))
					runtime.GC()
					measurePayments(ctx, b, hash, nodes, signed)
				})
			}
		})
	}
}

// exportMark makes BenchmarkEntriesOnDisk only write its input, to the file that it names.
const exportMark = "SYNOD_KVLEDGER_EXPORT"

// BenchmarkEntriesOnDisk starts a node from an export of 100,000 entries (a million with -long). The
// node then adds 32 blocks of 1,500 random keys as fast as it can. Peak memory is that of the whole
// process, so run it alone; a child process makes the export.
func BenchmarkEntriesOnDisk(b *testing.B) {
	const blocks, perBlock = 32, 1500
	if file := os.Getenv(exportMark); file != "" {
		exportEntries(b, long.N(100_000, 1_000_000), file)
		return
	}
	file := filepath.Join(b.TempDir(), "state")
	child := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^$", "-test.bench=EntriesOnDisk", "-test.benchtime=1x", fmt.Sprint("-long=", long.On()))
	child.Env = append(os.Environ(), exportMark+"="+file)
	out, err := child.CombinedOutput()
	require.NoError(b, err, "%s", out)
	exported := must(os.Open(file))
	defer exported.Close()

	app := bank(nil)
	genesis := app.Genesis(kvledger.Genesis{State: must(node.ReadExport(exported)).Root})
	app.Begin = func(c *kvledger.Context) error {
		for i := range perBlock {
			balances.Set(c, numbered(-int(c.Height)*perBlock-i), 1)
		}
		return nil
	}
	open := func(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
		must(0, (&node.Engine{Name: "tendermint"}).InitStore(ctx, st, g))
		cfg, err := app.Open(ctx, spec.Node{Genesis: g, Store: st, State: func() (io.ReadCloser, error) { return os.Open(file) }})
		cfg.HaltAt = blocks
		return cfg, err
	}
	for b.Loop() {
		withNodes(b, 1, genesis, open, 0, func(ctx context.Context, _ chain.Hash, nodes []*replica) {
			last := must(stm.Query(ctx, func(tx *stm.Tx) kvledger.State {
				tx.Check(nodes[0].Chain().Snapshot(tx).BlockNo == blocks)
				return nodes[0].Selection(tx).State
			}))
			require.EqualValues(b, 2, view(last, func(c *kvledger.Context) uint64 { return balance(c, numbered(0)) + balance(c, numbered(-perBlock)) }))
		})
	}
	_, peak := usage()
	b.ReportMetric(float64(peak)/1e6, "peak-MB")
}

func exportEntries(b *testing.B, entries int, file string) {
	app := bank(nil)
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range entries {
			balances.Set(c, numbered(i), 1)
		}
		return nil
	}
	cfg, out := openBare(app, kvledger.Genesis{}, store.NewMemory()).config, must(os.Create(file))
	cfg.K = 4
	err := nodetest.Simulate(1, nodetest.Setup{Validators: 1}, nodetest.Fixed(cfg), func(c *cluster) {
		c.Start(0)
		c.Reach(1, 0)
		c.Crash(0)
		must(node.Export(c.Ctx, must(c.Config(c.Ctx, 0)), 1, out))
	})
	require.NoError(b, errors.Join(err, out.Close()))
}
