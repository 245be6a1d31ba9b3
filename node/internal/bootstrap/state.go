package bootstrap

import (
	"cmp"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
)

const (
	// Tick is the time between two calls of Step. Counting ticks, rather than reading a clock, keeps a
	// pause of this process from being charged to its peers.
	Tick = 100 * time.Millisecond

	headerCredit = 20 * time.Millisecond // the patience that a header of a new height earns
	forgetAfter  = 10 * time.Minute      // until then, reconnecting does not renew a peer's patience
)

// Rule holds the parameters.
type Rule struct {
	K        int
	Window   chain.Slot // after a fork, in which blocks are counted
	Lead     int        // if set, it replaces the default of Ahead
	Patience time.Duration

	PeersMin      int // one of so many peers is assumed to be honest
	PeersExpected int // so many are configured, and are waited for as long as Patience

	PublicAfter time.Duration // until public peers count in place of chosen ones that do not answer, and until their headers alone stop counting
}

// Ahead returns by how many headers a peer must be allowed to lead, to show a whole window.
func (r Rule) Ahead() int { return cmp.Or(r.Lead, max(int(r.Window), r.K)+64) }

// State is immutable. The zero State is that of a node that starts to sync.
type State struct {
	age       time.Duration // with any peer, up to Patience
	waited    time.Duration // with a chosen peer, but fewer than PeersExpected
	lacking   time.Duration // with peers, but too few chosen ones that answer
	overruled time.Duration // in which Verdict.overruled has held
	buckets   map[string]bucket
}

type bucket struct {
	spent, absent time.Duration
	highest       chain.BlockNo
}

// bucketOf returns a peer's bucket. Identities are free, so for all but the configured peers patience
// runs from the start of the sync, and a latecomer earns it only by headers above the selection
// that it does not take back.
func (s State) bucketOf(p Peer, selection chain.Fragment) bucket {
	b, known := s.buckets[p.ID]
	if p.Origin != Configured && (!known || p.Idle || p.height() < b.highest) {
		return bucket{spent: s.age, highest: max(b.highest, selection.Tip().BlockNo)}
	}
	return b
}

// Step returns the state one Tick later. A peer spends patience while it owes a header, unless it is
// we who hold it up (Limit on Patience).
func (r Rule) Step(s State, selection chain.Fragment, peers []Peer) State {
	next := State{age: s.age, overruled: s.overruled, buckets: make(map[string]bucket, len(peers))}
	c := r.count(s, selection, peers)
	if len(peers) > 0 {
		next.age = min(s.age+Tick, r.Patience)
	}
	if c.configured < r.PeersExpected {
		next.waited = s.waited
		if c.chosen > 0 {
			next.waited += Tick
		}
	}
	if r.lacksChosen(c) {
		next.lacking = s.lacking
		if len(peers) > 0 {
			next.lacking += Tick
		}
	}
	if r.Judge(s, selection, peers).overruled {
		next.overruled += Tick
	}
	for id, b := range s.buckets {
		if b.absent += Tick; b.absent < forgetAfter {
			next.buckets[id] = b
		}
	}
	for _, p := range peers {
		b := s.bucketOf(p, selection)
		if r.owes(p, selection) {
			b.spent += Tick
		}
		highest := max(b.highest, p.height())
		b.spent -= time.Duration(highest-b.highest) * headerCredit
		next.buckets[p.ID] = bucket{spent: min(max(b.spent, 0), r.Patience), highest: highest}
	}
	return next
}

// EndWait returns the state of a node that no longer waits for its absent configured peers. The chains
// of the other peers are still compared.
func (r Rule) EndWait(s State) State {
	s.waited = r.Patience
	return s
}

// Verdict says what a syncing node may do.
type Verdict struct {
	// Height is the highest block to select. It is K past the last block that all contenders share,
	// so nothing in dispute becomes final (Limit on Eagerness).
	Height chain.BlockNo
	// ForgeHeight is the highest block to make. Without enough peers it is one below Height. Validators
	// that start apart would otherwise all reach Height on chains of their own, and none could make the
	// block that decides between them. It is one above Height if only that block is missing for the
	// selection to win its disputes.
	ForgeHeight chain.BlockNo
	// Chains has the contenders' headers up to Height, by peer, and those of other peers as far
	// as they make nothing in dispute final.
	Chains map[string]chain.Fragment
	// CaughtUp says that no contender has more to offer (Genesis State Machine).
	CaughtUp bool

	losers    []Peer
	overruled bool // PeersMin of them have a better origin than every contender
}

// Judge compares the peers' chains. That of a peer without patience left counts as complete.
func (r Rule) Judge(s State, selection chain.Fragment, peers []Peer) Verdict {
	c := r.count(s, selection, peers)
	compared, sources := r.split(s, c, selection, peers)
	contenders := compared
	shared := selection.Anchor()
	enough := r.enough(s, c)
	if enough {
		contenders, shared = r.contenders(selection, compared)
	}
	v := Verdict{Height: shared.BlockNo + chain.BlockNo(r.K), Chains: make(map[string]chain.Fragment, len(contenders))}
	switch v.ForgeHeight = v.Height; {
	case !enough && v.Height > 0:
		v.ForgeHeight--
	case enough && selection.Tip().BlockNo == v.Height && r.prevails(selection, contenders, shared):
		v.ForgeHeight++
	}
	finished := enough
	for _, p := range contenders {
		finished = finished && p.Idle && p.height() <= selection.Tip().BlockNo
		v.Chains[p.ID] = UpTo(p.Headers, v.Height)
	}
	// One contender must have said so itself: timeouts alone may be our own link's fault.
	v.CaughtUp = finished && slices.ContainsFunc(peers, func(p Peer) bool {
		_, contends := v.Chains[p.ID]
		return contends && p.Idle
	})
	for _, p := range sources {
		v.Chains[p.ID] = UpTo(p.Headers, selection.Anchor().BlockNo+chain.BlockNo(r.K))
	}
	v.losers = losers(selection, compared, contenders)
	r.addLosers(&v, s, selection, contenders)
	return v
}

// UpTo returns the part of a fragment that is no higher than height.
func UpTo(f chain.Fragment, height chain.BlockNo) chain.Fragment {
	switch anchor := f.Anchor(); {
	case height <= anchor.BlockNo:
		return chain.NewFragment(anchor)
	case height < f.Tip().BlockNo:
		f, _ = f.RollbackTo(f.At(int(height-anchor.BlockNo) - 1).Point())
	}
	return f
}
