package attach

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// streamsMax bounds the attached streams with one peer in each direction. The node keeps the other half
// of libp2p's 32.
const streamsMax = 16

// streams lists the streams of one call of an attachment, from their beginning to their Reset.
type streams struct {
	*allStreams
	closed bool
}

// link is one direction with one peer.
type link struct {
	peer    p2p.PeerID
	inbound bool
}

// stream is a listed stream. It is no p2p.Prober, because a failed probe drops the connection.
type stream struct {
	p2p.Stream // nil while it is being opened
	list       *streams
	link       link
	protocol   string // of an inbound one
	number     uint64
}

// open takes a place before it calls dial, so that not even concurrent calls use the node's streams.
func (l *streams) open(peer p2p.PeerID, dial func() (p2p.Stream, error)) (p2p.Stream, error) {
	s := &stream{list: l, link: link{peer: peer}}
	if err := l.reserve(s); err != nil {
		return nil, err
	}
	opened, err := dial()
	if err != nil {
		l.remove(s)
		return nil, err
	}
	l.mu.Lock()
	s.Stream = opened
	closed := l.closed
	l.mu.Unlock()
	if closed {
		s.Reset(p2p.CodeShutdown)
	}
	return s, nil
}

func (l *streams) reserve(s *stream) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if open := len(l.links[s.link]) + l.promised(s.link); open >= streamsMax {
		return fmt.Errorf("node: %d attached streams are open with peer %s, limit is %d", open, s.link.peer, streamsMax)
	}
	l.add(s)
	return nil
}

// add lists a stream. l.mu must be held.
func (l *streams) add(s *stream) {
	l.count++
	s.number = l.count
	l.links[s.link] = append(l.links[s.link], s)
}

// admit lists an inbound stream. At the limit it resets an older one of that peer.
// The opener's limit is not enough: a stream that it has given up counts here for as long as its Serve hangs.
func (l *streams) admit(in p2p.Incoming) p2p.Stream {
	s := &stream{Stream: in.Stream, list: l, link: link{in.Peer, true}, protocol: in.Protocol}
	var replaced *stream
	l.mu.Lock()
	if others := l.links[s.link]; len(others) >= streamsMax {
		replaced = victim(others, s)
	}
	l.add(s)
	closed := l.closed
	l.mu.Unlock()
	if replaced != nil {
		replaced.Reset(p2p.CodeSupplanted)
	}
	if closed {
		s.Reset(p2p.CodeShutdown)
	}
	return s
}

func (l *streams) remove(s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	left := slices.DeleteFunc(l.links[s.link], func(other *stream) bool { return other == s })
	if len(left) == 0 {
		delete(l.links, s.link)
		return
	}
	l.links[s.link] = left
}

// close resets all streams, also later ones. That frees those of tasks that hang, and tells their peers.
func (l *streams) close() {
	var all []*stream
	l.mu.Lock()
	l.closed = true
	l.claims = slices.DeleteFunc(l.claims, func(c claim) bool { return c.owner == l })
	for _, listed := range l.links {
		for _, s := range listed {
			if s.list == l && s.Stream != nil {
				all = append(all, s)
			}
		}
	}
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b *stream) int { return cmp.Compare(a.number, b.number) }) // a simulation must repeat
	for _, s := range all {
		s.Reset(p2p.CodeShutdown)
	}
}

// Reset implements p2p.Stream.
func (s *stream) Reset(code p2p.Code) {
	s.Stream.Reset(code)
	s.list.remove(s)
}

// tapped is a simulated stream, which names its messages in the simulation's record.
type tapped interface {
	Tap() func(*p2p.Session, table.Step) error
}

// Tap returns that of a simulated stream, or nil.
func (s *stream) Tap() func(*p2p.Session, table.Step) error {
	if t, ok := s.Stream.(tapped); ok {
		return t.Tap()
	}
	return nil
}
