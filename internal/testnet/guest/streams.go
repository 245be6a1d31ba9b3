package guest

import (
	"fmt"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// StreamsPeerMax is how many streams the guests of a host have with one peer, in each direction. The host's own
// limit must be higher by as many, so that the node's sessions keep all of theirs.
const StreamsPeerMax = 16

// sweepMin is the number of places from which those of all peers are checked.
const sweepMin = 256

// streams counts the streams of all guests. It asks their connections which are still open, as the host's
// limit does, so it needs no wrapper that could miss a way in which a stream ends.
type streams struct {
	mu      sync.Mutex
	places  map[side][]*place
	added   int // since the last sweep
	sweepAt int
}

type side struct {
	peer      peer.ID
	direction network.Direction
}

// place is one stream's part of the limit.
type place struct {
	guest   *guest
	opening bool
	stream  network.Stream // nil while it is opening, and if that has failed
}

func (p *place) isFree() bool {
	if p.opening || p.stream == nil {
		return !p.opening
	}
	id, conn := p.stream.ID(), p.stream.Conn()
	return conn.IsClosed() || !slices.ContainsFunc(conn.GetStreams(), func(s network.Stream) bool { return s.ID() == id })
}

// reserve returns a place for a stream that is opening, or nil if there is none.
func (all *streams) reserve(g *guest, at side) *place {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.added++; all.added > all.sweepAt {
		all.sweep()
	}
	places := all.places[at]
	if len(places) >= StreamsPeerMax {
		places = slices.DeleteFunc(places, (*place).isFree)
	}
	if len(places) >= StreamsPeerMax {
		return nil
	}
	p := &place{guest: g, opening: true}
	all.places[at] = append(places, p)
	return p
}

// sweep forgets the peers that have no streams. all.mu must be held.
func (all *streams) sweep() {
	kept := map[side][]*place{}
	for at, places := range all.places {
		if places = slices.DeleteFunc(places, (*place).isFree); len(places) > 0 {
			kept[at] = places
		}
	}
	all.places, all.added, all.sweepAt = kept, 0, max(sweepMin, len(kept))
}

func (all *streams) fill(p *place, s network.Stream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	p.opening, p.stream = false, s
}

// resetAll resets the streams of a guest that has ended.
func (all *streams) resetAll(g *guest) {
	var open []network.Stream
	all.mu.Lock()
	for _, places := range all.places {
		for _, p := range places {
			if p.guest == g && !p.opening && !p.isFree() {
				open = append(open, p.stream)
			}
		}
	}
	all.mu.Unlock()
	for _, s := range open {
		_ = s.ResetWithError(network.StreamShutdown)
	}
}

// open opens a stream within the limit.
func (g *guest) open(to peer.ID, open func() (network.Stream, error)) (network.Stream, error) {
	if g.ended.Load() {
		return nil, errEnded
	}
	p := g.lender.streams.reserve(g, side{to, network.DirOutbound})
	if p == nil {
		return nil, fmt.Errorf("%w: the attachments have %d libp2p streams to %s, which is their limit", network.ErrResourceLimitExceeded, StreamsPeerMax, to)
	}
	s, err := open()
	if err != nil {
		g.lender.streams.fill(p, nil)
		return nil, err
	}
	if !g.hold(p, s) {
		return nil, errEnded
	}
	return s, nil
}

// admit takes an inbound stream within the limit, or resets it.
func (g *guest) admit(s network.Stream) bool {
	p := g.lender.streams.reserve(g, side{s.Conn().RemotePeer(), network.DirInbound})
	if p == nil {
		_ = s.ResetWithError(network.StreamResourceLimitExceeded)
		return false
	}
	return g.hold(p, s)
}

// hold puts a stream into its place. If the guest has ended meanwhile, Close has missed the stream, so hold resets it.
func (g *guest) hold(p *place, s network.Stream) bool {
	g.lender.streams.fill(p, s)
	if g.ended.Load() {
		_ = s.ResetWithError(network.StreamShutdown)
		return false
	}
	return true
}
