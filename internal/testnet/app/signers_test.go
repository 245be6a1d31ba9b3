package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestBlocksNameTheirProposerAndSigners(t *testing.T) {
	a, err := New(core.Spec())
	require.NoError(t, err)
	done := errors.New("done")
	for _, protocol := range a.Protocols {
		if !long.Runs(protocol.Name, "tendermint", "mysticeti") {
			continue
		}
		t.Run(protocol.Name, func(t *testing.T) {
			require.ErrorIs(t, sim.Run(1, func(ctx context.Context) error {
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					builders := map[uint64][]string{}
					n, err := startFourOfFive(ctx, s, a, protocol, builders)
					if err != nil {
						return err
					}
					checkAttribution(ctx, t, n, builders)
					return done
				})
			}).Err, done)
		})
	}
}

// startFourOfFive leaves node4 down, notes who builds a block for each height, and returns node3 once block 4 is final.
func startFourOfFive(ctx context.Context, s *registry.Scope, a *App, protocol catalog.Entry, builders map[uint64][]string) (n *Node, _ error) {
	h, err := home.New(a.Params(home.Params{Nodes: 5, Slot: time.Second, Start: env.Now(ctx), Seed: new(uint64(1)), Consensus: protocol.Name}, nil))
	if err != nil {
		return nil, err
	}
	network := simnet.New(simnet.Config{Latency: 5 * time.Millisecond})
	names := []string{"node0", "node1", "node2", "node3"}
	for i, name := range names {
		cfg := Config{Name: name, Genesis: h.Genesis, Key: h.Nodes[i].Leader, Consensus: protocol.Name, Store: store.NewMemory()}
		cfg.Trace.Consensus = func(_ context.Context, e host.Event) {
			if e.Kind == host.EventBuilt {
				builders[e.Height] = append(builders[e.Height], name)
			}
		}
		l, err := a.Listen(ctx, s, cfg, func(Transport) (node.Network, error) { return network.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{}) })
		if err != nil {
			return nil, err
		}
		l.RecordTimeline()
		if n, err = l.Start(ctx, Links{Dial: slices.Concat(names[:i], names[i+1:])}); err != nil {
			return nil, err
		}
	}
	return n, stm.Await(ctx, func(tx *stm.Tx) bool {
		return n.Core.Tip(tx).BlockNo >= 4 && (n.finality == nil || n.finality.Height(tx) >= 4)
	})
}

func checkAttribution(ctx context.Context, t *testing.T, n *Node, builders map[uint64][]string) {
	traits := n.protocol.Traits
	for height := uint64(2); height <= 3; height++ { // a node may learn block 1 without its proposal
		b, err := n.FindBlock(ctx, fmt.Sprint(height))
		assert.NoError(t, err)
		assert.Equal(t, n.finality != nil && !traits.Log, len(b.Signers) > 1, "signers %v", b.Signers)
		assert.Subset(t, []string{"node0", "node1", "node2", "node3"}, b.Signers)
		if traits.Log || traits.Merges || b.Author != "" {
			assert.Equal(t, b.Author, b.Proposer)
		} else {
			assert.Contains(t, builders[height], b.Proposer)
		}
	}
}
