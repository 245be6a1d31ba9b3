package blockfetch

import (
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// decision finds whom to ask for what next. Making one changes nothing but itself, and it can be made again, which spares its memory.
type decision struct {
	c      *Client
	now    time.Time
	ours   chain.Fragment
	wanted chain.Tip  // counts as better than ours
	offers []offer    // one a session
	owed   []*request // under way
	chains []offered  // better than ours

	essentialOnly bool // public peers and their chains are left out

	order
	wake   time.Time // when to decide again, if nothing changes before; zero is never
	enough bool      // more is missing, but enough peers are busy
}

// order is what a decision comes to: what one session is to do.
type order struct {
	to     *fetch // nil: there is nothing to ask, or nobody to be asked
	ask    *request
	again  int   // bytes of it that another peer owes
	rest   rest  // instead of ask: it may be asked later
	guilty error // instead of ask: what is wrong with the candidate
}

// offered is a chain that some peers have.
type offered struct {
	chain.Fragment
	tip    chain.Tip
	looked bool // at what is missing of it
}

// offer is a session and the chain that its peer has.
type offer struct {
	*fetch
	*standing
	chain int  // its index; -1 if it is not better than ours
	idle  bool // the peer has one, and can be asked
}

// holds is whether the peer has told of a block that we may want.
func (d *decision) holds(o *offer, t *chain.Tip) bool {
	return o.chain >= 0 && holds(&d.chains[o.chain].Fragment, t)
}

// near is how many blocks we can be behind with each still counting. Further behind throughput does, which a few peers give.
const near = 8

// decide first considers the essential peers alone, so that no request to a public peer holds them up.
func (d *decision) decide(tx *stm.Tx) {
	all := d.c.sessions.Get(tx)
	var essential []*fetch
	for _, f := range all {
		if d.c.cfg.Essential != nil && d.c.cfg.Essential(tx, f.peer) {
			essential = append(essential, f)
		}
	}
	d.wake = time.Time{}
	d.decideAmong(tx, essential)
	if d.to == nil && len(essential) < len(all) {
		d.decideAmong(tx, all)
	}
}

// decideAmong looks along the chains that are better than ours, the best first, for the oldest body that is missing.
func (d *decision) decideAmong(tx *stm.Tx, sessions []*fetch) {
	*d = decision{c: d.c, now: env.Time(tx), wake: d.wake, offers: d.offers[:0], owed: d.owed[:0], chains: d.chains[:0]}
	d.essentialOnly = len(sessions) < len(d.c.sessions.Get(tx))
	if !d.gather(tx, sessions) {
		return
	}
	for best := d.best(); best != nil && d.to == nil; best = d.best() {
		d.along(tx, best)
	}
}

// gather reads what there is to choose from; false if nobody can be asked.
func (d *decision) gather(tx *stm.Tx, all []*fetch) bool {
	idle := 0
	for _, f := range all {
		at := f.at.Get(tx)
		if at.asked != nil {
			d.owed = append(d.owed, at.asked)
		}
		o := offer{fetch: f, standing: at, chain: -1, idle: at.asked == nil && at.guilty == nil}
		if d.offers = append(d.offers, o); o.idle {
			idle++
		}
	}
	if idle == 0 {
		return false
	}
	d.ours = d.c.cfg.Selection(tx)
	if d.c.cfg.Wanted != nil {
		d.wanted = d.c.cfg.Wanted(tx)
	}
	ours, next := d.ours.Tip(), 0
	for peer, theirs := range d.c.cfg.Candidates(tx) {
		if d.essentialOnly && !d.c.cfg.Essential(tx, peer) {
			continue
		}
		if i := d.chain(&theirs, &ours); i >= 0 {
			next = d.offered(peer, i, next)
		}
	}
	for i := range d.offers {
		o := &d.offers[i]
		if o.idle && (o.chain < 0 || d.chains[o.chain].tip == o.rest.tip && !d.reached(o.rest.until)) {
			o.idle = false
			idle--
		}
	}
	return idle > 0
}

// offered notes which chain a peer has. Its sessions, mostly one, are looked for from next on; it returns where those of the next peer should be.
func (d *decision) offered(peer p2p.PeerID, chain, next int) int {
	for range d.offers {
		if next == len(d.offers) {
			next = 0
		}
		o := &d.offers[next]
		next++
		if o.peer == peer {
			o.chain = chain
			break
		}
	}
	return next
}

// chain is the index of a chain among those that are better than ours; -1 if it is not.
func (d *decision) chain(theirs *chain.Fragment, ours *chain.Tip) int {
	tip := theirs.Tip()
	for i := range d.chains {
		if d.chains[i].tip == tip {
			return i
		}
	}
	if tip == *ours || (tip != d.wanted || tip.BlockNo == 0) && !d.better(theirs, &d.ours) {
		return -1
	}
	d.chains = append(d.chains, offered{Fragment: *theirs, tip: tip})
	return len(d.chains) - 1
}

func (d *decision) better(a, b *chain.Fragment) bool {
	if better := d.c.cfg.BetterChain; better != nil {
		return better(*a, *b)
	}
	if compare := d.c.cfg.CompareHeaders; compare != nil && a.Len() > 0 && b.Len() > 0 {
		return compare(a.At(a.Len()-1), b.At(b.Len()-1)) > 0
	}
	return d.c.cfg.Better(a.Tip(), b.Tip())
}

// best is the best chain that has not been looked at.
func (d *decision) best() (best *offered) {
	for i := range d.chains {
		if c := &d.chains[i]; !c.looked && (best == nil || d.better(&c.Fragment, &best.Fragment)) {
			best = c
		}
	}
	return best
}

// along decides on one chain, and so on those that are a part of it.
func (d *decision) along(tx *stm.Tx, theirs *offered) {
	theirs.looked = true
	if !d.look(tx, theirs) {
		return
	}
	for i := range d.chains {
		c := &d.chains[i]
		c.looked = c.looked || holds(&theirs.Fragment, &c.tip)
	}
}

// look asks again for the oldest missing body, if it is owed and late; else for the oldest that nobody owes. It returns false if the chain holds an invalid block.
func (d *decision) look(tx *stm.Tx, theirs *offered) bool {
	first := true // nothing is known to be missing before i
	for i := after(theirs.Fragment, d.ours); i < theirs.Len() && d.to == nil; {
		r, times := d.owes(theirs.At(i))
		end := i + 1
		if r != nil {
			end = i + r.rest(theirs, i)
			first = first && d.reached(r.since.Add(patienceMin*time.Duration(times)))
		}
		if r == nil || first {
			at, ok := d.missing(tx, theirs, i, end)
			switch {
			case !ok:
				return false
			case at < end && r == nil:
				d.fresh(tx, theirs, at)
				return true
			case at < end:
				d.late(tx, theirs, at)
				first = false
			}
		}
		i = end
	}
	return true
}

// missing is the first index from i to end whose body is not here; end if there is none; false if a block there is invalid, for which somebody is blamed.
func (d *decision) missing(tx *stm.Tx, theirs *offered, i, end int) (int, bool) {
	for ; i < end; i++ {
		h := theirs.At(i)
		if err := d.c.cfg.Invalid(tx, h.Hash()); err != nil {
			d.blame(h, err)
			return i, false
		}
		if !d.c.cfg.Has(tx, h.Hash()) {
			break
		}
	}
	return i, true
}

// fresh asks for what nobody owes.
func (d *decision) fresh(tx *stm.Tx, theirs *offered, i int) {
	far := theirs.tip.BlockNo > d.ours.Tip().BlockNo+near
	if far && d.busy(tx) >= d.c.cfg.BulkPeers {
		d.enough = true
		return
	}
	by := d.soonest(tx, theirs.At(i))
	if by == nil {
		return
	}
	d.to = by.fetch
	if wait := d.spares(tx, by, theirs.At(i)); wait > 0 && !far {
		d.rest = rest{d.chains[by.chain].tip, d.now.Add(wait), Spared}
		return
	}
	d.ask = d.run(tx, by, theirs, i)
}

// blame finds somebody whose chain holds an invalid block. Who owes something is looked at when it has brought that.
func (d *decision) blame(h *chain.Header, err error) {
	tip := h.Tip()
	for i := range d.offers {
		if o := &d.offers[i]; o.asked == nil && o.standing.guilty == nil && d.holds(o, &tip) {
			d.to, d.guilty = o.fetch, err
			return
		}
	}
}

// reached is whether an instant has come; if not, the next decision is made then at the latest.
func (d *decision) reached(at time.Time) bool {
	if !at.After(d.now) {
		return true
	}
	if d.wake.IsZero() || at.Before(d.wake) {
		d.wake = at
	}
	return false
}

// after is the index of the first header of theirs that is not on ours; the length if they have nothing in common.
func after(theirs, ours chain.Fragment) int {
	if i, ok := theirs.Index(ours.Tip().Point); ok {
		return i + 1
	}
	from, ok := theirs.Intersect(ours)
	if !ok {
		return theirs.Len()
	}
	i, _ := theirs.Index(from)
	return i + 1
}

// holds is whether a block is on a fragment, after its anchor.
func holds(f *chain.Fragment, t *chain.Tip) bool {
	i := int(t.BlockNo) - int(f.Anchor().BlockNo) - 1
	return i >= 0 && i < f.Len() && f.At(i).Hash() == t.Point.Hash
}
