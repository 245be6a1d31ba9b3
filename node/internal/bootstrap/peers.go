package bootstrap

import "github.com/synodkit/synod/chain"

// Origin says why the node has a peer.
type Origin uint8

// The origins, best first. The node has chosen all but the public peers.
const (
	Configured Origin = iota // one of Rule.PeersExpected
	Chosen                   // a validator, or a peer that the node has found and dialled
	Public
)

// OriginOf returns the origin of a node.Candidate with these fields.
func OriginOf(configured, chosen bool) Origin {
	switch {
	case configured:
		return Configured
	case chosen:
		return Chosen
	}
	return Public
}

// census counts a node's peers.
type census struct {
	configured, chosen         int
	answering, chosenAnswering int // those that owe nothing or have patience left
}

func (r Rule) count(s State, selection chain.Fragment, peers []Peer) (c census) {
	for _, p := range peers {
		if p.Origin == Configured {
			c.configured++
		}
		if p.Origin != Public {
			c.chosen++
		}
		if r.owes(p, selection) && s.bucketOf(p, selection).spent >= r.Patience {
			continue
		}
		c.answering++
		if p.Origin != Public {
			c.chosenAnswering++
		}
	}
	return c
}

// owes reports whether the node waits for a peer's next header, rather than the peer for the node.
func (r Rule) owes(p Peer, selection chain.Fragment) bool {
	return !p.Idle && p.Held == nil && p.height() < selection.Tip().BlockNo+chain.BlockNo(r.Ahead())
}

// lacksChosen reports whether public peers would have to take the place of chosen ones.
func (r Rule) lacksChosen(c census) bool { return c.chosenAnswering < min(r.PeersMin, r.PeersExpected) }

// enough reports whether one of the peers is assumed to be honest.
func (r Rule) enough(s State, c census) bool {
	if c.answering < r.PeersMin {
		return false
	}
	if r.lacksChosen(c) {
		return s.lacking >= r.PublicAfter
	}
	return c.configured >= r.PeersExpected || s.waited >= r.Patience
}

// split separates the peers whose chains are compared from those that are only sources of blocks. With
// enough chosen peers, no public one is waited for, and its short forks dispute nothing.
func (r Rule) split(s State, c census, selection chain.Fragment, peers []Peer) (compared, sources []Peer) {
	needsPublic := r.PeersExpected == 0 || c.chosenAnswering < r.PeersMin
	for _, p := range peers {
		spare := p.Origin == Public && !needsPublic
		p.Idle = p.Idle || spare || s.bucketOf(p, selection).spent >= r.Patience
		if spare && r.isShortFork(p, selection) {
			sources = append(sources, p)
		} else {
			compared = append(compared, p)
		}
	}
	return compared, sources
}

// isShortFork reports whether a peer's chain lacks the selected tip, and has at most K blocks in its place.
func (r Rule) isShortFork(p Peer, selection chain.Fragment) bool {
	at, meets := p.Headers.Intersect(selection)
	shared, _ := p.Headers.RollbackTo(at)
	return meets && at != selection.Tip().Point && p.height() <= shared.Tip().BlockNo+chain.BlockNo(r.K)
}
