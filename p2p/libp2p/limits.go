package libp2p

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/x/rate"

	"github.com/synodkit/synod/p2p"
)

// newLimits sizes libp2p's resource manager for PeersMax peers. It is the last fence: p2p's own bounds are met first.
//
// Memory is counted as yamux reserves it: 256 KiB for each stream at once, though it grants windowMin, and more as the window grows. A peer's limit is the first
// windows of all streams that it and we may open.
// Growth stops at half of a limit, so that a peer's new streams always find room; a stream that did not would end its
// connection.
//
// The totals include the places of needed peers. A [reserve] holds the others to less, and counts subnets and rates. The subnet limits here
// only decide when QUIC verifies a source address.
func newLimits(cfg HostConfig) (network.ResourceManager, error) {
	const window = 256 << 10
	peers, streams := cfg.PeersMax, cfg.StreamsPeerMax
	peer := rcmgr.ResourceLimits{
		Conns: 4, ConnsInbound: 3, ConnsOutbound: 3, FD: 4, // one, and those that come and go with simultaneous dials
		Streams: val(2 * streams), StreamsInbound: val(streams), StreamsOutbound: val(streams),
		Memory: 4 * rcmgr.LimitVal64(streams) * window,
	}
	inbound := 5*peers + sparePlaces // twice peers for public connections, and once each for needed ones and both kinds of handshakes
	outbound := 3 * peers
	allStreams := int(min(2*int64(peers)*int64(streams), math.MaxInt/2)) // in each direction
	all := rcmgr.ResourceLimits{
		Conns: val(inbound + outbound), ConnsInbound: val(inbound), ConnsOutbound: val(outbound), FD: val(inbound + outbound),
		Streams: val(2 * allStreams), StreamsInbound: val(allStreams), StreamsOutbound: val(allStreams),
		Memory: rcmgr.LimitVal64(peers) * (peer.Memory / 4 * 7), // grown windows and public streams cannot fill it
	}
	limits := rcmgr.PartialLimitConfig{System: all, Transient: all, PeerDefault: peer}
	options := []rcmgr.Option{
		rcmgr.WithLimitPerSubnet([]rcmgr.ConnLimitPerSubnet{{PrefixLength: 24, ConnCount: cfg.SubnetPeersMax}},
			[]rcmgr.ConnLimitPerSubnet{{PrefixLength: 48, ConnCount: cfg.SubnetPeersMax}}),
		rcmgr.WithNetworkPrefixLimit(free(cfg.Local)),
		rcmgr.WithConnRateLimiters(new(rate.Limiter)),
	}
	if cfg.Metrics == nil {
		options = append(options, rcmgr.WithMetricsDisabled())
	} else {
		rcmgr.MustRegisterWith(cfg.Metrics)
	}
	m, err := rcmgr.NewResourceManager(standing{rcmgr.NewFixedLimiter(limits.Build(rcmgr.InfiniteLimits)), cfg.Refuse}, options...)
	if err != nil {
		return nil, fmt.Errorf("libp2p: resource manager: %w", err)
	}
	return m, nil
}

// standing gives a peer that is refused no room for a connection, by whatever way it has come past the gater.
type standing struct {
	rcmgr.Limiter
	refuse func(p2p.PeerID) bool
}

// GetPeerLimits implements rcmgr.Limiter.
func (s standing) GetPeerLimits(id peer.ID) rcmgr.Limit {
	return peerLimit{s.Limiter.GetPeerLimits(id), p2p.PeerID(id.String()), s.refuse}
}

// peerLimit consults refuse for each connection. The resource manager caches a peer's Limit, so a
// fixed value would outlast both the start and the end of a ban.
type peerLimit struct {
	rcmgr.Limit
	peer   p2p.PeerID
	refuse func(p2p.PeerID) bool
}

// GetConnTotalLimit implements rcmgr.Limit.
func (l peerLimit) GetConnTotalLimit() int {
	if l.refuse(l.peer) {
		return 0
	}
	return l.Limit.GetConnTotalLimit()
}

// connectionRate returns libp2p's default rates for new connections, adapted to our subnet limits:
// bursts grow with SubnetPeersMax, and networks that are exempt from it are exempt here too.
func connectionRate(cfg HostConfig) *rate.Limiter {
	exempt := []rate.PrefixLimit{
		{Prefix: netip.MustParsePrefix("127.0.0.0/8")},
		{Prefix: netip.MustParsePrefix("::1/128")},
	}
	for _, limit := range slices.Concat(free(cfg.Local)) {
		exempt = append(exempt, rate.PrefixLimit{Prefix: limit.Network})
	}
	conns := min(max(8, cfg.SubnetPeersMax), math.MaxInt/10)
	address := rate.Limit{RPS: 0.2, Burst: 2 * conns}
	site := rate.Limit{RPS: 0.5, Burst: 10 * conns}
	return &rate.Limiter{
		NetworkPrefixLimits: exempt,
		SubnetRateLimiter: rate.SubnetLimiter{
			IPv4SubnetLimits: []rate.SubnetLimit{{PrefixLength: 32, Limit: address}},
			IPv6SubnetLimits: []rate.SubnetLimit{{PrefixLength: 56, Limit: address}, {PrefixLength: 48, Limit: site}},
			GracePeriod:      time.Minute,
		},
	}
}

func val(n int) rcmgr.LimitVal { return rcmgr.LimitVal(n) }

// free are the networks whose connections are not counted: there one address may be many machines, or one machine many peers of a test.
func free(local bool) (v4, v6 []rcmgr.NetworkPrefixLimit) {
	v4, v6 = []rcmgr.NetworkPrefixLimit{}, []rcmgr.NetworkPrefixLimit{}
	if local {
		return v4, v6
	}
	for _, p := range []string{"127.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "169.254.0.0/16"} {
		v4 = append(v4, rcmgr.NetworkPrefixLimit{Network: netip.MustParsePrefix(p), ConnCount: math.MaxInt})
	}
	for _, p := range []string{"::1/128", "fc00::/7", "fe80::/10"} {
		v6 = append(v6, rcmgr.NetworkPrefixLimit{Network: netip.MustParsePrefix(p), ConnCount: math.MaxInt})
	}
	return v4, v6
}
