package libp2p

import (
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// An inbound stream can hold a window of unread bytes before it has chosen its protocol, and so before
// any protocol's own limits apply.
const (
	// unnegotiatedMax caps the limit on such streams, which otherwise follows StreamsPeerMax. It leaves
	// room for the burst of a service's client.
	unnegotiatedMax = 1024
	// unnegotiatedPeerMax is how many of them a public peer may have beyond that limit. A few peers can
	// reach the limit, so this is enough for all sessions of a node.
	unnegotiatedPeerMax = 32
)

// unnegotiated counts the inbound streams that have not chosen a protocol yet.
type unnegotiated struct {
	limit int

	mu     sync.Mutex
	all    int
	byPeer map[peer.ID]int
}

func newUnnegotiated(cfg HostConfig) *unnegotiated {
	return &unnegotiated{limit: min(8*cfg.StreamsPeerMax, unnegotiatedMax), byPeer: map[peer.ID]int{}}
}

// check returns the limit that keeps a public peer from opening a stream, or nil.
func (u *unnegotiated) check(id peer.ID) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byPeer[id] < unnegotiatedPeerMax {
		return nil
	}
	return checkLimit("streams without a protocol", u.all, u.limit)
}

// count counts a stream until it has a protocol or ends.
func (u *unnegotiated) count(id peer.ID, scope network.StreamManagementScope) network.StreamManagementScope {
	u.add(id, 1)
	return &negotiating{scope, sync.OnceFunc(func() { u.add(id, -1) })}
}

func (u *unnegotiated) add(id peer.ID, streams int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.all += streams
	u.byPeer[id] += streams
	if u.byPeer[id] == 0 {
		delete(u.byPeer, id)
	}
}

// negotiating is the scope of a stream that [unnegotiated] counts.
type negotiating struct {
	network.StreamManagementScope
	uncount func() // it may be called again
}

// SetProtocol implements network.StreamManagementScope.
func (s *negotiating) SetProtocol(id protocol.ID) error {
	s.uncount()
	return s.StreamManagementScope.SetProtocol(id)
}

// Done implements network.StreamManagementScope.
func (s *negotiating) Done() {
	s.uncount()
	s.StreamManagementScope.Done()
}
