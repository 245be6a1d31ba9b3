package libp2p

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/discovery"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// finder is a discovery service that has the same peers at each search. If it hangs, no search ends.
type finder struct {
	peers    []peer.AddrInfo
	hangs    bool
	searches []time.Time
}

func (f *finder) FindPeers(_ context.Context, namespace string, options ...discovery.Option) (<-chan peer.AddrInfo, error) {
	var o discovery.Options
	if err := o.Apply(options...); err != nil || o.Limit != 100 || namespace != "chain" {
		return nil, errors.New("wrong question")
	}
	f.searches = append(f.searches, time.Now())
	found := make(chan peer.AddrInfo, len(f.peers))
	for _, p := range f.peers {
		found <- p
	}
	if !f.hangs {
		close(found)
	}
	return found, nil
}

// advertiser gives advertisements these lifetimes in turn. A negative one is a failure, and one beyond
// the list hangs.
type advertiser struct {
	finder
	lifetimes []time.Duration
	attempts  []time.Time
}

func (a *advertiser) Advertise(ctx context.Context, _ string, _ ...discovery.Option) (time.Duration, error) {
	turn := len(a.attempts)
	a.attempts = append(a.attempts, time.Now())
	if turn >= len(a.lifetimes) {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	if a.lifetimes[turn] < 0 {
		return time.Hour, errors.New("not ready")
	}
	return a.lifetimes[turn], nil
}

func gaps(times []time.Time) string {
	var all []string
	for i := 1; i < len(times); i++ {
		all = append(all, times[i].Sub(times[i-1]).String())
	}
	return strings.Join(all, " ")
}

// discover runs Discover for a while, and returns what it has found and how often it has failed.
func (m *mockHost) discover(d discovery.Discoverer, interval, lasts time.Duration) (found []string, failures int) {
	ctx, cancel := context.WithTimeout(m.t.Context(), lasts)
	defer cancel()
	assert.ErrorIs(m.t, m.net.Discover(ctx, DiscoveryConfig{
		Discovery: d, Namespace: "chain", Interval: interval,
		Tracer: func(context.Context, DiscoveryFailed) { m.locked(func() { failures++ }) },
		Found: func(given context.Context, addr string) error {
			ours, _ := ctx.Deadline()
			theirs, _ := given.Deadline()
			assert.Equal(m.t, ours, theirs, "the timeout of a search would end Discover")
			found = append(found, addr)
			return nil
		},
	}), context.DeadlineExceeded)
	return found, failures
}

func TestPausesOfDiscovery(t *testing.T) {
	onMock(t, 0, func(t *testing.T, m *mockHost) {
		a := &advertiser{lifetimes: []time.Duration{-1, -1, 0, 20 * time.Second, -1, -1, time.Millisecond}}
		_, failures := m.discover(a, 0, 125*time.Second)
		require.Equal(t, "1s 2s 4s 8s 16s 32s 1m0s", gaps(a.searches))
		require.Equal(t, "1s 2s 4s 10s 1s 2s 1s 1m1s", gaps(a.attempts))
		require.Equal(t, 5, failures, "the attempt that the end interrupts is none")

		hanging := &finder{hangs: true, peers: []peer.AddrInfo{{ID: rawID('a'), Addrs: multiaddrs("/ip4/127.0.0.1/tcp/1")}}}
		_, failures = m.discover(hanging, time.Millisecond, 150*time.Second)
		require.Equal(t, "1m0.001s 1m0.001s", gaps(hanging.searches))
		require.Equal(t, 2, failures)
	})
}

func TestSearchReportsTheFourBestAddressesOfAHundredPeers(t *testing.T) {
	onMock(t, 0, func(t *testing.T, m *mockHost) {
		best := []string{"/dns4/example.com/udp/1/quic-v1", "/ip4/10.0.0.1/tcp/1", "/ip4/10.0.0.2/tcp/1", "/ip4/10.0.0.3/tcp/1"}
		m.addrs = multiaddrs(append([]string{"/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.9/udp/1/quic-v1"}, best...)...)
		found, _ := m.discover(&finder{peers: slices.Repeat([]peer.AddrInfo{{ID: rawID('a')}}, 101)}, 0, time.Millisecond)
		require.Len(t, found, 400)
		require.Empty(t, m.net.dialable(peer.AddrInfo{ID: m.ID()}))
		for i, addr := range best {
			require.Equal(t, fmt.Sprint(addr, "/p2p/", textID('a')), found[i])
		}
	})
}

func multiaddrs(texts ...string) (addrs []ma.Multiaddr) {
	for _, text := range texts {
		addrs = append(addrs, ma.StringCast(text))
	}
	return addrs
}

func TestDiscoveryConfigIsChecked(t *testing.T) {
	found := func(context.Context, string) error { return nil }
	for field, cfg := range map[string]DiscoveryConfig{
		"Discovery": {Namespace: "chain", Found: found},
		"Found":     {Namespace: "chain", Discovery: new(finder)},
		"Interval":  {Namespace: "chain", Discovery: new(finder), Found: found, Interval: -1},
	} {
		require.ErrorContains(t, new(Network).Discover(t.Context(), cfg), "DiscoveryConfig."+field)
	}
}
