package mesh

import (
	"slices"
	"sync"

	"github.com/synodkit/synod/p2p"
)

// openStreams lists the streams of a run's sessions, so that the run can drop a peer whose connection
// another part needs. It has a mutex in place of a Var, since only that rare drop reads it.
type openStreams struct {
	mu     sync.Mutex
	byPeer map[p2p.PeerID][]*p2p.Stream // oldest first; pointers, since a stream may not be comparable
}

// add lists a stream until remove is called.
func (o *openStreams) add(peer p2p.PeerID, stream p2p.Stream) (remove func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byPeer == nil {
		o.byPeer = map[p2p.PeerID][]*p2p.Stream{}
	}
	o.byPeer[peer] = append(o.byPeer[peer], &stream)
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.byPeer[peer] = slices.DeleteFunc(o.byPeer[peer], func(s *p2p.Stream) bool { return s == &stream })
		if len(o.byPeer[peer]) == 0 {
			delete(o.byPeer, peer)
		}
	}
}

func (o *openStreams) reset(peer p2p.PeerID, code p2p.Code) {
	o.mu.Lock()
	streams := slices.Clone(o.byPeer[peer])
	o.mu.Unlock()
	for _, stream := range streams {
		(*stream).Reset(code)
	}
}
