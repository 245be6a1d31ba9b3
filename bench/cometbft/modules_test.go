package cometbft

import (
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// modulesLedger is the same ledger with the methods that bftchain needs. A snapshot is a body that sets every key.
type modulesLedger struct{ ledger }

func (l modulesLedger) Body(raws [][]byte) []byte {
	txs := make([]pair, len(raws))
	for i, raw := range raws {
		txs[i].raw = raw
	}
	return l.ledger.Body(pairs{}, 0, txs)
}

func (l modulesLedger) Encode(s pairs) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		values := maps.Collect(s.All())
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if !yield(l.Body([][]byte{fmt.Appendf(nil, "%s=%s", key, values[key])})) {
				return
			}
		}
	}
}

func (l modulesLedger) Decode(r io.Reader, _ chain.Block) (pairs, error) {
	body, err := io.ReadAll(r)
	if err != nil {
		return pairs{}, err
	}
	return l.Apply(newPairs(), chain.Block{Body: body})
}

// openModules starts a validator of package bftchain.
func openModules(ctx context.Context, s *registry.Scope, c setup) (validator, error) {
	n, err := bftchain.Open(ctx, s, bftchain.Config[pairs, pair]{
		Protocol: tendermint.Protocol(), Genesis: c.genesis, Key: c.key, Store: c.store, Ledger: modulesLedger{}, Initial: newPairs(),
	})
	if err != nil {
		return validator{}, err
	}
	network, err := libp2p.Bind(s, c.host, libp2p.Config{Protocols: mesh.Protocols(n.Sessions)})
	if err != nil {
		return validator{}, err
	}
	s.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: network, Sessions: n.Sessions, Dial: c.dial})
	})
	return validator{network.Addrs()[0], n.Pool.Offer, func(tx *stm.Tx) pairs { return n.Chain.Selection(tx).State }}, nil
}

// BenchmarkModules lets the chain from modules and package node take turns. An operation is a turn of each.
func BenchmarkModules(b *testing.B) {
	startModules := func(b *testing.B) network { return startWith(b, openModules) }
	for _, c := range []struct{ outstanding, each int }{{1, 50}, {128, 4000}, {1280, 20_000}} {
		b.Run(fmt.Sprintf("outstanding=%d", c.outstanding), func(b *testing.B) {
			var modules, nodes, ratios []float64
			for b.Loop() {
				baseline, _ := turn(b, startOurs, c.each, c.outstanding)
				rate, _ := turn(b, startModules, c.each, c.outstanding)
				modules, nodes, ratios = append(modules, rate), append(nodes, baseline), append(ratios, rate/baseline)
			}
			b.ReportMetric(median(modules), "modules-tx/s")
			b.ReportMetric(median(nodes), "node-tx/s")
			b.ReportMetric(median(ratios), "x-node")
			b.ReportMetric(0, "ns/op")
		})
	}
}
