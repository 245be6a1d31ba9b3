package replica

import (
	"context"
	"crypto/ed25519"
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/internal/testnet/guest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

const greeting = "/greeting/1"

type lent struct {
	host host.Host
	err  error
}

// startedWithGuest runs a replica whose attachment greets each stream, and leaves it open.
func startedWithGuest(t *testing.T, ctx context.Context, s *registry.Scope, cfg Config, dial ...*Replica) (*Replica, lent) {
	results := make(chan lent, 1)
	var err error
	cfg.App, err = app.New(core.Spec().Attach("guest", func(_ context.Context, s *registry.Scope, on spec.Attached[coin.State, coin.Transfer]) ([]mesh.Session, error) {
		h, err := on.Libp2p(s)
		if err == nil {
			h.SetStreamHandler(greeting, func(s network.Stream) { _, _ = s.Write([]byte{1}) })
		}
		results <- lent{h, err}
		return nil, nil
	}))
	require.NoError(t, err)
	r, _ := started(t, ctx, s, cfg, dial...)
	return r, <-results
}

func greet(ctx context.Context, from, to host.Host) (network.Stream, error) {
	if err := from.Connect(network.WithForceDirectDial(ctx, "no back-off"), *host.InfoFromHost(to)); err != nil {
		return nil, err
	}
	s, err := from.NewStream(ctx, to.ID(), greeting)
	if err == nil {
		_, err = io.ReadFull(s, make([]byte, 1))
	}
	return s, err
}

func TestFaultsAndBansCutAGuestsStreams(t *testing.T) {
	t.Parallel()
	for name, cut := range map[string]func(context.Context, *Replica, p2p.PeerID) error{
		"partition": func(ctx context.Context, r *Replica, peer p2p.PeerID) error {
			return r.cfg.Faults.Inject(ctx, fault.Set{Refuse: []p2p.PeerID{peer}})
		},
		"pause": func(ctx context.Context, r *Replica, _ p2p.PeerID) error { return r.cfg.Faults.SetPaused(ctx, true) },
		"ban": func(ctx context.Context, r *Replica, peer p2p.PeerID) error {
			r.Peers().Report(ctx, &p2p.Violation{Peer: peer})
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHome(t, 2, time.Second)
			within(t, func(ctx context.Context, s *registry.Scope) {
				cfg := configOf(h, 0)
				cfg.Faults = fault.New(fault.Set{})
				first, a := startedWithGuest(t, ctx, s, cfg)
				second, b := startedWithGuest(t, ctx, s, configOf(h, 1), first)
				await(t, ctx, first, func(s api.Status) bool { return s.Height > 0 })
				stream, err := greet(ctx, b.host, a.host)
				require.NoError(t, err)

				require.NoError(t, cut(ctx, first, second.PeerID()))
				require.NoError(t, stream.SetReadDeadline(env.Now(ctx).Add(time.Minute))) // ends a test that hangs
				_, err = stream.Read(make([]byte, 1))
				require.ErrorIs(t, err, network.ErrReset)
				_, err = greet(ctx, a.host, b.host)
				require.Error(t, err)
				_, err = greet(ctx, b.host, a.host)
				require.Error(t, err)
			})
		})
	}
}

func TestAGuestsStreamsComeOnTopOfTheNodes(t *testing.T) {
	t.Parallel()
	h := newHome(t, 1, time.Second)
	within(t, func(ctx context.Context, s *registry.Scope) {
		_, a := startedWithGuest(t, ctx, s, configOf(h, 0))
		client, err := libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))})
		require.NoError(t, err)
		defer client.Close()
		for range guest.StreamsPeerMax {
			_, err := greet(ctx, client, a.host)
			require.NoError(t, err)
		}
		_, err = greet(ctx, client, a.host)
		require.ErrorIs(t, err, network.ErrReset)
		require.NoError(t, a.host.Network().ResourceManager().ViewPeer(client.ID(), func(scope network.PeerScope) error {
			require.Equal(t, 32+guest.StreamsPeerMax, scope.(rcmgr.ResourceScopeLimiter).Limit().GetStreamLimit(network.DirInbound))
			return nil
		}))
	})
}

func TestAHiddenNodeLendsNoHost(t *testing.T) {
	t.Parallel()
	h := newHome(t, 2, time.Second)
	for reason, hide := range map[string]func(*Config){
		"it is a validator behind sentries": func(c *Config) { c.BehindSentries = true },
		"it has private peers":              func(c *Config) { c.Reach.PrivatePeers = []string{string(home.PeerID(h.Nodes[1].Host.Public()))} },
	} {
		within(t, func(ctx context.Context, s *registry.Scope) {
			cfg := configOf(h, 0)
			hide(&cfg)
			_, result := startedWithGuest(t, ctx, s, cfg)
			require.ErrorIs(t, result.err, spec.ErrNoLibp2p)
			require.ErrorContains(t, result.err, reason)
		})
	}
}
