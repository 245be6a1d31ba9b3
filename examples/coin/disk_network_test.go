package coin_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// withDiskNodes runs f during one incarnation of a node on each store.
func withDiskNodes(t *testing.T, ctx context.Context, g chain.Genesis, stores []store.Store, f func(*simnet.Net, []*replica)) {
	done := errors.New("done")
	require.EqualError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		net := simnet.New(simnet.Config{Latency: 20 * time.Millisecond})
		var nodes []*replica
		var dial []string
		for i, st := range stores {
			name := fmt.Sprint("n", i)
			at, err := net.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
			require.NoError(t, err)
			l, initial, err := coin.OpenLedger(ctx, g, st)
			require.NoError(t, err)
			engine, err := node.RoundRobin(node.RoundRobinConfig{Genesis: g, Key: sign.KeyFromSeed([32]byte{byte(i + 1)}), Store: st})
			require.NoError(t, err)
			n, err := node.Start(ctx, s, node.Config[coin.State, coin.Transfer]{
				Genesis: g, K: 8, Ledger: l, Initial: initial, Store: st, Network: at, Peers: peers.NewLedger(peers.Config{}),
				Engine: engine, Dial: dial, RetryMax: time.Second,
				States: l.States(), Encode: coin.EncodeState, Decode: l.Decoder(ctx), SnapshotEvery: 2,
			})
			require.NoError(t, err)
			nodes, dial = append(nodes, n), append(dial, name)
		}
		f(net, nodes)
		return done
	}), done.Error())
}

// Each incarnation fills the gap that the last one left, on the losing side of a partition.
func TestDiskStateThroughForksAndRestarts(t *testing.T) {
	for seed := range uint64(long.N(1, 30)) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
			g, err := genesisAt(env.Now(ctx), 3)
			require.NoError(t, err)
			g.Ledger, err = coin.EncodeGenesis(coin.Staking{EpochSlots: 5}, []coin.Allocation{{Address: coin.AddressOf(spender.Public()), Amount: 100}})
			require.NoError(t, err)
			stores := []store.Store{store.NewMemory(), store.NewMemory(), store.NewMemory()}
			for round := range uint64(3) {
				withDiskNodes(t, ctx, g, stores, func(net *simnet.Net, nodes []*replica) {
					require.NoError(t, net.Part(ctx, "n2"))
					for _, nonce := range []uint64{2*round + 3, 2*round + 1, 2 * round} {
						if round == 0 || nonce != 2*round+1 {
							pay := coin.Sign(spender, g.Hash(), coin.Transfer{To: shop(0), Amount: 1, Fee: 1, Nonce: nonce})
							_, err := nodes[2].Pool().Submit(ctx, pay.Bytes())
							require.NoError(t, err)
						}
					}
					require.NoError(t, errors.Join(env.Sleep(ctx, 6*time.Second), net.Heal(ctx), env.Sleep(ctx, 25*time.Second)))
					for _, n := range nodes {
						s, err := stm.Query(ctx, func(tx *stm.Tx) coin.State { return n.Selection(tx).State })
						require.NoError(t, err)
						require.Equal(t, 2*round+2, s.Account(shop(0)).Balance)
					}
				})
				records := 0
				for range stores[2].Scan([]byte("state/"), []byte("state0")) {
					records++
				}
				require.InDelta(t, 4, records, 2, "two or three versions of one page")
			}
			return nil
		}).Err, "seed %d", seed)
	}
}
