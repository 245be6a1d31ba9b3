package attach_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// backlog counts the questions that have been let in, and whose reply has not begun. A vote could wait for each.
type backlog struct{ now, most atomic.Int64 }

func patientKind() request.Kind[string, string] {
	return request.Kind[string, string]{Name: "patient", Version: 1, QuestionBytes: 8, AnswerBytes: 8, Within: 5 * time.Minute}
}

func (b *backlog) attach(ctx context.Context, s *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
	e, err := request.NewEndpoint(ctx, s, network, patientKind(), func(context.Context, p2p.PeerID, string) (string, error) {
		b.most.Store(max(b.most.Load(), b.now.Add(-1)))
		return "", nil
	})
	if err != nil {
		return nil, err
	}
	counted := e.Session()
	counted.Serve = func(ctx context.Context, c p2p.Conn) error {
		earlier := c.Tap
		c.Tap = func(s *p2p.Session, step table.Step) (err error) {
			if earlier != nil {
				err = earlier(s, step)
			}
			if !step.Sent {
				b.now.Add(1)
			}
			return err
		}
		return e.Session().Serve(ctx, c)
	}
	return []mesh.Session{counted}, nil
}

func listen(t *testing.T, s *registry.Scope, seed byte) *libp2p.Network {
	key := [ed25519.SeedSize]byte{seed}
	network, err := libp2p.Listen(s, libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(key[:])})
	require.NoError(t, err)
	return network
}

// The simulator has no scheduler that could be crowded, so this runs on real tasks, and on one processor.
func TestTwentyGreedyClientsDoNotCrowdTheScheduler(t *testing.T) {
	const clients, calls = 20, 200
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	b := new(backlog)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) (err error) {
		defer s.Stop()
		g, st, server := nodetest.Genesis(time.Now(), 1), store.NewMemory(), listen(t, s, clients)
		g.Ledger, err = coin.EncodeAllocations(nodetest.Funds(2, 1000))
		require.NoError(t, err)
		cfg, err := nodetest.OpenCoin(ctx, g, st)
		require.NoError(t, err)
		cfg.Genesis, cfg.Store, cfg.Network, cfg.Peers, cfg.Attachments = g, st, server, peers.NewLedger(peers.Config{}), only(b.attach)
		cfg.Engine, err = tendermint(t).Engine(catalog.EngineConfig{Genesis: g, Key: nodetest.Key(0), Store: st})
		require.NoError(t, err)
		_, err = node.Start(ctx, s, cfg)
		require.NoError(t, err)

		return registry.Run(ctx, func(_ context.Context, callers *registry.Scope) error {
			for i := range byte(clients) {
				network := listen(t, s, i)
				e, err := request.NewEndpoint(ctx, s, network, patientKind(), nil)
				require.NoError(t, err)
				s.Go("mesh", func(ctx context.Context) error {
					return mesh.Run(ctx, mesh.Config{Network: network, Dial: server.Addrs(), Sessions: []mesh.Session{e.Session()}})
				})
				for range calls {
					callers.Go("call", func(ctx context.Context) error {
						_, err := e.Call(ctx, server.Self(), "")
						for errors.Is(err, p2p.ErrProtocol) { // the node has not called Attach yet
							_, err = e.Call(ctx, server.Self(), "")
						}
						return err
					})
				}
			}
			return nil
		})
	}))
	require.Less(t, b.most.Load(), int64(clients))
}
