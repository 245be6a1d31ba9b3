package libp2p

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/x/rate"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	addressesMax = 4           // remembered for a needed peer, in each direction
	reportFor    = time.Minute // see Network.LimitReached
)

// reserve is the resource manager of [NewHost]. It holds public peers to the limits of HostConfig.
// libp2p's manager beneath it has higher ones, so the difference is left for needed peers.
// libp2p's allow-list cannot do that, because it comes after the limits of a subnet.
type reserve struct {
	resourceManager
	cfg     HostConfig
	rate    *rate.Limiter
	free    []rcmgr.NetworkPrefixLimit
	refusal *stm.Var[refusal]
	origins *stm.Var[[]string] // see Network.Origins

	unnegotiated *unnegotiated

	mu       sync.Mutex
	retained map[*Network][]peer.ID // the needed peers of each Network that has called Retain
	needed   map[peer.ID]*addresses // of all of them
	places   map[*place]struct{}
}

// resourceManager is what libp2p's manager offers.
type resourceManager interface {
	network.ResourceManager
	rcmgr.ResourceManagerState
	GetConnLimit() int
}

// addresses are those of a needed peer, oldest first. Others can make us dial an address, so those
// must not displace the ones at which the peer has authenticated.
type addresses struct{ dialled, authenticated []netip.Addr }

func (a *addresses) add(at netip.Addr, dir network.Direction) {
	list := &a.dialled
	if dir == network.DirInbound {
		list = &a.authenticated
	}
	if at.IsValid() && !slices.Contains(*list, at) {
		*list = append((*list)[max(0, len(*list)+1-addressesMax):], at)
	}
}

// refusal is a recent one by a limit.
type refusal struct {
	cause error
	at    time.Time
}

func newReserve(cfg HostConfig) (*reserve, error) {
	limits, err := newLimits(cfg)
	if err != nil {
		return nil, err
	}
	return &reserve{
		resourceManager: limits.(resourceManager),
		cfg:             cfg,
		rate:            connectionRate(cfg),
		free:            slices.Concat(free(cfg.Local)),
		refusal:         stm.NewVar(refusal{}).Label("libp2p.refusal"),
		origins:         stm.NewVar[[]string](nil).Label("libp2p.origins"),
		unnegotiated:    newUnnegotiated(cfg),
		retained:        map[*Network][]peer.ID{},
		places:          map[*place]struct{}{},
	}, nil
}

// retain replaces the needed peers of a Network. One that has ended is forgotten.
func (r *reserve) retain(n *Network, ids []peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retained[n] = ids
	if n.over.Load(context.Background()) {
		delete(r.retained, n)
	}
	needed := map[peer.ID]*addresses{}
	for ids := range maps.Values(r.retained) {
		for _, id := range ids {
			needed[id] = r.needed[id]
			if needed[id] == nil {
				needed[id] = new(addresses)
			}
		}
	}
	for p := range maps.Keys(r.places) { // a validator proves itself after it has connected
		if known := needed[p.peer]; known != nil {
			known.add(p.at, p.dir)
		}
	}
	r.needed = needed
	r.publishOrigins()
}

func (r *reserve) needs(id peer.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.needed[id] != nil
}

// expects reports whether an address is that of a needed peer. r.mu must be held.
func (r *reserve) expects(at netip.Addr) bool {
	for known := range maps.Values(r.needed) {
		if slices.Contains(known.authenticated, at) || slices.Contains(known.dialled, at) {
			return true
		}
	}
	return false
}

// evicts reports whether a Network closes public connections for newcomers. r.mu must be held.
func (r *reserve) evicts() bool {
	for n := range maps.Keys(r.retained) {
		if n.Shared() {
			return false
		}
	}
	return len(r.retained) > 0
}

// refusesFrom is HostConfig.RefuseFrom, except for the addresses of needed peers.
func (r *reserve) refusesFrom(at netip.Addr) bool {
	if !r.cfg.RefuseFrom(at) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.expects(at)
}

// VerifySourceAddress implements network.ResourceManager. Forged QUIC packets must not use up the
// handshakes of a needed peer's address.
func (r *reserve) VerifySourceAddress(from net.Addr) bool {
	udp, ok := from.(*net.UDPAddr)
	if !ok || r.resourceManager.VerifySourceAddress(from) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, atAddress := r.reservedHandshakes(udp.AddrPort().Addr().Unmap())
	return atAddress > 0
}

// OpenStream implements network.ResourceManager.
func (r *reserve) OpenStream(id peer.ID, dir network.Direction) (network.StreamManagementScope, error) {
	full := r.checkStreams(id, dir)
	if full == nil && dir == network.DirInbound {
		full = r.unnegotiated.check(id)
	}
	if full != nil && !r.needs(id) {
		r.report(full)
		return nil, full
	}
	scope, err := r.resourceManager.OpenStream(id, dir)
	if err != nil || dir != network.DirInbound {
		return scope, err
	}
	return r.unnegotiated.count(id, scope), nil
}

// checkStreams returns the limit on all streams if it keeps a public peer from opening another. Every
// peer gets a few streams, since a validator needs some to prove itself.
func (r *reserve) checkStreams(id peer.ID, dir network.Direction) error {
	open := streamsIn(r.ViewSystem, dir)
	if open/r.cfg.PeersMax < r.cfg.StreamsPeerMax { // the product may overflow
		return nil
	}
	viewPeer := func(f func(network.ResourceScope) error) error {
		return r.ViewPeer(id, func(s network.PeerScope) error { return f(s) })
	}
	if streamsIn(viewPeer, dir) < min(8, r.cfg.StreamsPeerMax/8) {
		return nil
	}
	return checkLimit("streams in one direction", open, r.cfg.PeersMax*r.cfg.StreamsPeerMax)
}

func streamsIn(view func(func(network.ResourceScope) error) error, dir network.Direction) int {
	var stat network.ScopeStat
	_ = view(func(s network.ResourceScope) error { // it returns only this function's error
		stat = s.Stat()
		return nil
	})
	if dir == network.DirInbound {
		return stat.NumStreamsInbound
	}
	return stat.NumStreamsOutbound
}

// checkLimit returns an error unless there is room for one more.
func checkLimit(what string, count, limit int) error {
	if count < limit {
		return nil
	}
	return fmt.Errorf("%w: %d %s, limit for public peers is %d", network.ErrResourceLimitExceeded, count, what, limit)
}

// report records a refusal, but not each one of a flood.
func (r *reserve) report(cause error) {
	ctx := context.Background()
	if now := env.Now(ctx); now.Sub(r.refusal.Load(ctx).at) > reportFor/6 {
		r.refusal.Store(ctx, refusal{cause, now})
	}
}

// LimitReached returns the limit by which a host of [NewHost] has refused or dropped a connection or
// a stream within about the last minute, or nil. A single peer's own limits do not count.
func (n *Network) LimitReached(tx *stm.Tx) error {
	if n.reserve == nil {
		return nil
	}
	last := n.reserve.refusal.Get(tx)
	if last.cause == nil || env.Reached(tx, last.at.Add(reportFor)) {
		return nil
	}
	return last.cause
}

// Reserves reports whether the host is one of [NewHost], on which the needed peers of [Network.Retain]
// are exempt from limits. List no peer as needed there that anybody could be.
func (n *Network) Reserves() bool { return n.reserve != nil }

// StreamsPeerMax returns HostConfig.StreamsPeerMax with its default, or 0 if the host is not one of [NewHost].
func (n *Network) StreamsPeerMax() int {
	if n.reserve == nil {
		return 0
	}
	return n.reserve.cfg.StreamsPeerMax
}
