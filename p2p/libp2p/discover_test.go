package libp2p_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/discovery"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// directory is a discovery service whose first search and first advertisement fail.
type directory struct {
	peers                    []peer.AddrInfo
	searches, advertisements atomic.Int32
}

func (d *directory) Advertise(context.Context, string, ...discovery.Option) (time.Duration, error) {
	if d.advertisements.Add(1) == 1 {
		return 0, errors.New("not ready")
	}
	return time.Millisecond, nil
}

func (d *directory) FindPeers(context.Context, string, ...discovery.Option) (<-chan peer.AddrInfo, error) {
	if d.searches.Add(1) == 1 {
		return nil, errors.New("not ready")
	}
	found := make(chan peer.AddrInfo, len(d.peers))
	defer close(found)
	for _, p := range d.peers {
		found <- p
	}
	return found, nil
}

func TestDiscoverRetriesRenewsAndFilters(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, a, b node) {
		d := &directory{peers: []peer.AddrInfo{
			{}, *host.InfoFromHost(a.host),
			{ID: b.host.ID(), Addrs: []ma.Multiaddr{nil, ma.StringCast(udpAddr(1)), ma.StringCast(b.addr)}},
		}}
		var failures atomic.Int32
		err := a.Discover(ctx, libp2p.DiscoveryConfig{
			Discovery: d, Namespace: "chain", Interval: time.Millisecond,
			Tracer: func(context.Context, libp2p.DiscoveryFailed) { failures.Add(1) },
			Found: func(_ context.Context, addr string) error {
				require.Equal(t, b.addr, addr)
				if d.advertisements.Load() >= 3 && d.searches.Load() >= 3 {
					return errDone
				}
				return nil
			},
		})
		require.ErrorIs(t, err, errDone)
		require.EqualValues(t, 2, failures.Load())
		require.ErrorContains(t, a.Discover(ctx, libp2p.DiscoveryConfig{Discovery: d}), "Namespace is empty")
	})
}
