package cometbft

import (
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/config"
	comet "github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/proxy"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// taking is a ledger that takes everything, as abci.BaseApplication does.
type taking struct{}

func (taking) Parse(raw []byte) (struct{}, error)             { return struct{}{}, nil }
func (taking) Check(s, _ struct{}) (struct{}, error)          { return s, nil }
func (taking) Transactions(chain.Block) (_ [][]byte, _ error) { return nil, nil }

// pools are how each makes a pool, and gives f what adds a transaction to it.
var pools = map[string]func(b *testing.B, f func(add func([]byte) error)){
	"comet": func(b *testing.B, f func(add func([]byte) error)) {
		cfg := config.DefaultMempoolConfig()
		cfg.Size, cfg.CacheSize, cfg.MaxTxsBytes = 1<<17, 1<<18, 1<<30
		app, err := proxy.NewLocalClientCreator(abci.NewBaseApplication()).NewABCIClient()
		if err == nil {
			err = app.Start()
		}
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = app.Stop() }()
		p := comet.NewCListMempool(cfg, app, 0)
		f(func(raw []byte) error { return p.CheckTx(raw, nil, comet.TxInfo{}) })
	},
	"synod": func(b *testing.B, f func(add func([]byte) error)) {
		tip := chain.Genesis{Network: "bench"}.Tip()
		err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
			p, err := mempool.Open(ctx, s, mempool.Config[struct{}, struct{}]{
				Ledger: taking{}, Store: store.NewMemory(), K: 10, Limits: mempool.Limits{CountMax: 1 << 17, BytesMax: 1 << 29},
				Selection: func(*stm.Tx) (chain.Fragment, struct{}) { return chain.NewFragment(tip), struct{}{} },
				Block:     func(context.Context, chain.Point) (chain.Block, error) { return chain.Block{}, nil },
			})
			if err == nil {
				f(func(raw []byte) error { return p.Offer(ctx, raw) })
			}
			return err
		})
		if err != nil {
			b.Fatal(err)
		}
	},
}

// fill adds transactions from..to, of 250 bytes, by so many tasks.
func fill(b *testing.B, add func([]byte) error, from, to, tasks int) {
	var all sync.WaitGroup
	for task := range tasks {
		all.Go(func() {
			for i := from + task; i < to; i += tasks {
				if err := add(binary.BigEndian.AppendUint64(make([]byte, 242, 250), uint64(i))); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

// BenchmarkPool adds 20,000 transactions to a pool that holds 100,000, beside CometBFT's CList mempool in turn. Neither checks anything.
func BenchmarkPool(b *testing.B) {
	const pending, more = 100_000, 20_000
	for _, tasks := range []int{1, 2, 8} {
		b.Run(fmt.Sprintf("pending=%d/tasks=%d", pending, tasks), func(b *testing.B) {
			rates, ratios := map[string][]float64{}, []float64{}
			for range b.N {
				for name, open := range pools {
					open(b, func(add func([]byte) error) {
						fill(b, add, 0, pending, 1)
						runtime.GC()
						from := time.Now()
						fill(b, add, pending, pending+more, tasks)
						rates[name] = append(rates[name], more/time.Since(from).Seconds())
					})
				}
				ratios = append(ratios, rates["synod"][len(ratios)]/rates["comet"][len(ratios)])
			}
			for name := range rates {
				b.ReportMetric(median(rates[name]), name+"-tx/s")
			}
			b.ReportMetric(median(ratios), "x-comet")
			b.ReportMetric(0, "ns/op")
		})
	}
}
