//go:build unix

package parts

import (
	"context"
	"fmt"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// BenchmarkFirstSync syncs blocks of 1 KB from three dialled peers. The time begins with the first
// selected block past K, since a node that is so far behind first waits 10 s for further peers.
func BenchmarkFirstSync(b *testing.B) {
	for _, count := range []int{3000, 30_000} {
		b.Run(fmt.Sprint("blocks=", count), func(b *testing.B) {
			var blocks []chain.Block
			for tip := genesis; len(blocks) < count; tip = blocks[len(blocks)-1].Header.Tip() {
				blocks = append(blocks, blockAfter(tip, 8))
			}
			add := func(ctx context.Context, c *chainsel.Chain[nonces]) {
				for _, block := range blocks {
					must(c.AddBlock(ctx, block))
				}
				awaitHeight(ctx, c, count)
			}
			scoped(b, func(ctx context.Context, s *registry.Scope) {
				var peers []string
				for range 3 {
					c, _ := openChain(ctx, b, s)
					add(ctx, c)
					peers = append(peers, startRelay(s, c, nil).Addrs()...)
				}
				var t turns
				for b.Loop() {
					scoped(b, func(ctx context.Context, s *registry.Scope) {
						c, _ := openChain(ctx, b, s)
						t.baseline = append(t.baseline, measure(func() { add(ctx, c) }))
					})
					scoped(b, func(ctx context.Context, s *registry.Scope) {
						c, _ := openChain(ctx, b, s)
						startRelay(s, c, peers)
						awaitHeight(ctx, c, depth+1)
						t.ours = append(t.ours, measure(func() { awaitHeight(ctx, c, count) }))
					})
				}
				t.report(b, count)
			})
		})
	}
}

func startRelay(s *registry.Scope, c *chainsel.Chain[nonces], dial []string) *libp2p.Network {
	sessions := relay.Blocks(s, c)
	net := must(libp2p.Bind(s, newHost(s), libp2p.Config{Protocols: mesh.Protocols(sessions)}))
	s.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: net, Dial: dial, Sessions: sessions})
	})
	return net
}

func awaitHeight(ctx context.Context, c *chainsel.Chain[nonces], height int) {
	check(stm.Await(ctx, func(tx *stm.Tx) bool { return int(c.Tip(tx).BlockNo) >= height }))
}
