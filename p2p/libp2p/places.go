package libp2p

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

const (
	sparePlaces           = 8 // beyond a limit, for newcomers until Network.makeRoom has closed others
	reservedHandshakesMax = 4 // of one address of a needed peer
)

// place is what a connection holds from before its handshake until it is closed.
type place struct {
	network.ConnManagementScope
	reserve *reserve
	dir     network.Direction
	at      netip.Addr
	subnet  netip.Prefix // invalid if it has no limit

	notPublic error   // why only a needed peer may have it; nil if any peer may
	peer      peer.ID // empty during an inbound handshake; guarded by reserve.mu
}

// OpenConnection implements network.ResourceManager. A dial is judged by SetPeer, which libp2p's
// transports call before they send anything.
func (r *reserve) OpenConnection(dir network.Direction, fd bool, remote ma.Multiaddr) (network.ConnManagementScope, error) {
	at := ipOf(remote)
	p := &place{reserve: r, dir: dir, at: at, subnet: r.subnetOf(at)}
	if r.cfg.RefuseFrom(at) {
		p.notPublic = ErrRefused
	} else if !r.rate.Allow(at) {
		p.notPublic = fmt.Errorf("%w: new connections with %v, limit is one in 5s after a burst", network.ErrResourceLimitExceeded, at)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p.notPublic = cmp.Or(p.notPublic, r.checkOpening(p))
	if p.notPublic != nil && dir == network.DirInbound {
		all, atAddress := r.reservedHandshakes(at)
		if all >= r.cfg.PeersMax || atAddress >= reservedHandshakesMax || !r.expects(at) {
			return nil, r.refuse(p.notPublic)
		}
	}
	var err error
	p.ConnManagementScope, err = r.resourceManager.OpenConnection(dir, fd, nil) // without an address, it counts no subnet
	if err != nil {
		return nil, r.refuse(err)
	}
	r.places[p] = struct{}{}
	return p, nil
}

// SetPeer implements network.ConnManagementScope.
func (p *place) SetPeer(id peer.ID) error {
	if err := p.reserve.assign(p, id); err != nil {
		return err
	}
	return p.ConnManagementScope.SetPeer(id)
}

// Done implements network.ConnManagementScope. It may be called again.
func (p *place) Done() {
	p.reserve.mu.Lock()
	delete(p.reserve.places, p)
	p.reserve.mu.Unlock()
	p.ConnManagementScope.Done()
}

func (r *reserve) assign(p *place, id peer.ID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.needed[id]; known != nil {
		known.add(p.at, p.dir)
		r.publishOrigins()
	} else if err := cmp.Or(p.notPublic, r.checkSparePlaces(p)); err != nil {
		return r.refuse(err)
	}
	p.peer = id
	return nil
}

// refuse returns its argument, and reports it unless it is a ban.
func (r *reserve) refuse(cause error) error {
	if cause != ErrRefused {
		r.report(cause)
	}
	return cause
}

// subnetOf returns the network for which an address counts, or an invalid prefix.
func (r *reserve) subnetOf(at netip.Addr) netip.Prefix {
	for _, free := range r.free {
		if free.Network.Contains(at) {
			return netip.Prefix{}
		}
	}
	if at.Is4() {
		return netip.PrefixFrom(at, 24).Masked()
	}
	return netip.PrefixFrom(at, 48).Masked()
}

// The methods below must be called with r.mu held.

// checkOpening returns the limit that keeps a public peer from beginning a connection, or nil.
func (r *reserve) checkOpening(p *place) error {
	all, subnet := r.countPublic(p)
	if p.dir == network.DirOutbound && r.evicts() { // inbound connections give way
		return r.checkConnections(p, all.connections, subnet.dialled, 0)
	}
	if p.dir == network.DirOutbound {
		return r.checkConnections(p, all.connections, subnet.connections, 0)
	}
	if err := checkLimit("inbound handshakes", all.handshakes, r.cfg.PeersMax); err != nil {
		return err
	}
	if r.evicts() {
		return checkLimit("handshakes from "+p.subnet.String(), subnet.handshakes, r.cfg.SubnetPeersMax)
	}
	return r.checkConnections(p, all.handshakes+all.connections, subnet.handshakes+subnet.connections, 0)
}

// checkSparePlaces refuses public peers that arrive faster than others are closed.
func (r *reserve) checkSparePlaces(p *place) error {
	all, subnet := r.countPublic(p)
	return r.checkConnections(p, all.connections, subnet.connections, sparePlaces)
}

func (r *reserve) checkConnections(p *place, all, inSubnet, spare int) error {
	return cmp.Or(
		checkLimit("connections in one direction", all, 2*r.cfg.PeersMax+spare),
		checkLimit("connections with "+p.subnet.String(), inSubnet, min(r.cfg.SubnetPeersMax, countMax)+spare))
}

type placeCount struct {
	handshakes, connections int
	dialled                 int // of the connections
}

func (c *placeCount) add(p *place) {
	if p.peer == "" {
		c.handshakes++
		return
	}
	c.connections++
	if p.dir == network.DirOutbound {
		c.dialled++
	}
}

// countPublic counts the places of public peers that have the direction of p, and those in its subnet.
func (r *reserve) countPublic(p *place) (all, subnet placeCount) {
	for other := range maps.Keys(r.places) {
		if r.needed[other.peer] != nil || other.reservedHandshake() {
			continue
		}
		if other.dir == p.dir {
			all.add(other)
		}
		if p.subnet.IsValid() && other.subnet == p.subnet {
			subnet.add(other)
		}
	}
	return all, subnet
}

func (p *place) reservedHandshake() bool { return p.peer == "" && p.notPublic != nil }

func (r *reserve) reservedHandshakes(at netip.Addr) (all, atAddress int) {
	for p := range maps.Keys(r.places) {
		if p.reservedHandshake() && p.dir == network.DirInbound {
			all++
			if p.at == at {
				atAddress++
			}
		}
	}
	return all, atAddress
}
