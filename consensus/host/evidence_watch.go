package host

import (
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gate"
)

const (
	watchedHeights   = 8
	watchedFactsMax  = 4096    // of each height; the newest are kept
	watchedPeersMax  = 256     // whose last late fact is kept
	watchedFactBytes = 1 << 10 // larger facts are neither sampled nor kept for a peer
	sampledFacts     = 2       // that are forwarded after each decision
)

// voteWatch keeps the facts of the last decided heights, also across epochs, to compare late ones with.
//
// The transport does not relay between members that are connected, so a member could tell each of them
// something else. After each decision a replica therefore shows one member what another has sent it.
type voteWatch struct {
	heights []watchedHeight       // oldest first
	last    map[string]*gate.Fact // by peer; not verified
}

type watchedHeight struct {
	epoch Epoch // as it was before the decision
	facts []*gate.Fact
}

// keep takes the facts that the gate holds at a decision.
func (w *voteWatch) keep(epoch Epoch, facts []*gate.Fact) {
	if len(facts) > watchedFactsMax {
		facts = slices.Clone(facts[len(facts)-watchedFactsMax:])
	}
	w.heights = append(slices.Delete(w.heights, 0, len(w.heights)/watchedHeights), watchedHeight{epoch, facts})
}

// rival returns a fact that conflicts with a peer's late one, and their author. It may be the same peer's
// previous fact, since that is how evidence spreads. Without a conflict it returns nil. admitted is the
// epoch in which this replica has admitted the rival, or nil.
func (w *voteWatch) rival(peer string, f *gate.Fact) (rival *gate.Fact, author consensus.ID, admitted *Epoch) {
	for i := range w.heights {
		h := &w.heights[i]
		if h.epoch.signed() != f.Epoch || f.Author >= h.epoch.Members.Len() {
			continue
		}
		author = h.epoch.Members.At(f.Author).ID
		for _, other := range h.facts {
			if other.Author == f.Author && gate.Conflicting(other, f) {
				return other, author, &h.epoch
			}
		}
	}
	if previous := w.last[peer]; author != "" && previous != nil && gate.Conflicting(previous, f) {
		return previous, author, nil
	}
	return nil, "", nil
}

// remember keeps a peer's late fact until its next one.
func (w *voteWatch) remember(peer string, f *gate.Fact) {
	if w.last == nil || len(w.last) >= watchedPeersMax {
		w.last = map[string]*gate.Fact{}
	}
	f.Signature = slices.Clone(f.Signature) // it may be part of a large buffer
	w.last[peer] = f
}

// sample returns some facts of the last height by one random member, and a third member to send them to.
func (w *voteWatch) sample(self int, random *rand.Rand) (facts []*gate.Fact, to consensus.ID) {
	h := w.heights[len(w.heights)-1]
	n := h.epoch.Members.Len()
	if n < 3 {
		return nil, ""
	}
	first := random.IntN(n - 1)
	second := (first + 1 + random.IntN(n-2)) % (n - 1)
	for _, f := range h.facts {
		if f.Author == (self+1+first)%n && len(f.Signed.Raw) <= watchedFactBytes {
			facts = append(facts, f)
		}
	}
	random.Shuffle(len(facts), func(i, j int) { facts[i], facts[j] = facts[j], facts[i] })
	return facts[:min(len(facts), sampledFacts)], h.epoch.Members.At((self + 1 + second) % n).ID
}
