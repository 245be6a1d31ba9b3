package attach

import (
	"fmt"
	"slices"
	"sync"
)

// allStreams lists the streams of all attachments of a node, since libp2p limits their sum.
//
// It has a mutex in place of Vars, because Stream.Reset gets no context. Nothing
// else is called under that mutex, since a task that waits for a lock would block a simulation.
type allStreams struct {
	mu     sync.Mutex
	links  map[link][]*stream // oldest first
	count  uint64             // of all that have been listed
	claims []claim
}

// claim is what the sessions of one running attachment need.
type claim struct {
	owner     *streams
	title     string
	protocols []string
	started   int // the sessions that have a Start, each of which holds a stream with every peer
}

func newAllStreams() *allStreams { return &allStreams{links: map[link][]*stream{}} }

// claim records the sessions of an attachment until its streams are closed, unless they cannot run beside the others.
func (l *streams) claim(title string, protocols []string, started int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := started
	for _, other := range l.claims {
		all += other.started
		for _, id := range protocols {
			if slices.Contains(other.protocols, id) { // a stream of one would replace that of the other at the peer
				return fmt.Errorf("the protocol %s belongs to %s; choose another name", id, other.title)
			}
		}
	}
	if all > streamsMax { // the surplus would never run
		return fmt.Errorf("%d sessions have a Start, limit is %d for all attachments together", all, streamsMax)
	}
	if !l.closed {
		l.claims = append(l.claims, claim{l, title, protocols, started})
	}
	return nil
}

// heldBy counts the streams of one attachment in a list.
func heldBy(owner *streams, listed []*stream) (count int) {
	for _, s := range listed {
		if s.list == owner {
			count++
		}
	}
	return count
}

// promised returns how many further streams on a link the sessions of the other attachments need. l.mu must be held.
func (l *streams) promised(on link) (count int) {
	for _, other := range l.claims {
		if other.owner != l {
			count += max(0, other.started-heldBy(other.owner, l.links[on]))
		}
	}
	return count
}

// victim returns the stream that gives way to s. It belongs to the attachment that has the most, so that one
// whose sessions hang displaces no other. It is the oldest of those, if possible of the protocol of s.
func victim(listed []*stream, s *stream) *stream {
	greediest, most := s.list, heldBy(s.list, listed)
	for _, other := range listed {
		if held := heldBy(other.list, listed); held > most {
			greediest, most = other.list, held
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(listed), func(other *stream) bool { return other.list != greediest })
	same := slices.IndexFunc(candidates, func(other *stream) bool { return other.protocol == s.protocol })
	return candidates[max(same, 0)]
}
