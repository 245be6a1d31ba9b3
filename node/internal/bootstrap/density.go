package bootstrap

import (
	"cmp"
	"slices"
	"sort"

	"github.com/synodkit/synod/chain"
)

// Peer is what is known of a peer's chain.
type Peer struct {
	ID      string
	Origin  Origin
	Headers chain.Fragment
	Idle    bool          // it has no further header
	Held    *chain.Header // its next header, which we cannot check yet
}

func (p Peer) height() chain.BlockNo { return p.Headers.Tip().BlockNo }

// contenders returns the peers whose chains may be the densest, and the last block that they share.
func (r Rule) contenders(selection chain.Fragment, peers []Peer) ([]Peer, chain.Tip) {
	// The final block may have moved while a peer looked for the intersection.
	arriving := slices.ContainsFunc(peers, func(p Peer) bool {
		return r.owes(p, selection) && p.height() < selection.Anchor().BlockNo
	})
	peers = slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool {
		_, reachable := p.Headers.Index(selection.Anchor().Point)
		return !reachable
	})
	if len(peers) == 0 || arriving {
		return peers, selection.Anchor()
	}
	// Of two equally dense chains, the shorter loses.
	slices.SortStableFunc(peers, func(a, b Peer) int { return cmp.Compare(a.height(), b.height()) })
	for {
		fork := intersection(peers)
		if _, applied := selection.Index(fork.Point); !applied { // the stake in its window is not known yet
			return peers, fork
		}
		loser := r.loser(peers, fork)
		if loser < 0 {
			return peers, fork
		}
		peers = slices.Delete(peers, loser, loser+1)
	}
}

func intersection(peers []Peer) chain.Tip {
	shared := peers[0].Headers
	for _, p := range peers[1:] {
		at, _ := shared.Intersect(p.Headers) // all hold the selection's anchor
		shared, _ = shared.RollbackTo(at)
	}
	return shared.Tip()
}

// branch is a peer's chain after a fork.
type branch struct {
	first       chain.Hash // zero if it is empty
	length      int
	least, most uint64 // bounds on its blocks in the window
}

func (r Rule) branch(p Peer, fork chain.Tip) branch {
	from, end := int(fork.BlockNo-p.Headers.Anchor().BlockNo), fork.Point.Slot+r.Window
	b := branch{length: p.Headers.Len() - from}
	if b.length > 0 {
		b.first = p.Headers.At(from).Hash()
	}
	b.least = uint64(sort.Search(b.length, func(i int) bool { return p.Headers.At(from+i).Slot() > end }))
	known := p.Headers.Tip().Point.Slot
	switch {
	case p.Idle:
		known = end
	case p.Held != nil:
		known = p.Held.Slot() - 1
	}
	b.most = b.least + uint64(end-min(known, end))
	return b
}

// loser returns the index of a peer that cannot become denser than a rival with more than K blocks
// after the fork, or -1 (Genesis Density Disconnection).
func (r Rule) loser(peers []Peer, fork chain.Tip) int {
	branches := make([]branch, len(peers))
	for i, p := range peers {
		branches[i] = r.branch(p, fork)
	}
	return slices.IndexFunc(branches, func(b branch) bool {
		return slices.ContainsFunc(branches, func(rival branch) bool {
			return rival.first != b.first && rival.length > r.K && rival.least >= b.most
		})
	})
}

// prevails reports whether a peer is on the selection's side of a fork, and all on other sides are
// sparser, or as dense and shorter. None of those loses before a chain has more than K blocks, so
// after an outage one peer that stays at the last final block could keep all validators waiting.
func (r Rule) prevails(selection chain.Fragment, peers []Peer, fork chain.Tip) bool {
	if _, applied := selection.Index(fork.Point); !applied {
		return false
	}
	own, shared := r.branch(Peer{Headers: selection}, fork), false
	for _, p := range peers {
		if b := r.branch(p, fork); b.first == own.first {
			shared = true
		} else if cmp.Or(cmp.Compare(b.most, own.least), cmp.Compare(b.length, own.length)) >= 0 {
			return false
		}
	}
	return shared
}
