package transport

import "time"

// relayGrace is how long a vote that we have may still be under way to a peer through its relays.
const relayGrace = repairMin / 2

// voter returns the index of a fact's origin, and whether relay plans apply to the fact.
func (r *factRelay) voter(f Fact) (member int, planned bool) {
	if r.seen.members == nil || r.config.isOwn(f) || f.To != "" || len(f.Payloads) > 0 && !r.config.DAG || f.Sample {
		return 0, false
	}
	return r.seen.members.Index(f.Origin)
}

// hasOtherRelays reports whether we leave a member's votes to the relays that a peer has chosen.
func (r *factRelay) hasOtherRelays(p *peer, member int) bool {
	_, muted := r.planner.entry(p, member)
	return muted && !r.clock.now.Before(p.subscription.standInUntil[member])
}

// standIn is called with a fact that a peer at our height lacks. If its relays should have brought that
// by now, we relay the origin's votes too. A pause or a failed leader leaves no vote missing, and so adds no relay.
func (r *factRelay) standIn(p *peer, f Fact) {
	member, planned := r.voter(f)
	if planned && r.hasOtherRelays(p, member) && r.clock.now.Sub(r.votedAt[member]) >= relayGrace {
		p.subscription.standInUntil[member] = r.clock.now.Add(widenFor)
	}
}

// renumber forgets what is kept by a member's index, after the planner has taken on other members.
func (r *factRelay) renumber() {
	r.votedAt = make([]time.Time, len(r.planner.members))
	for _, p := range r.peers.all {
		if p.subscription != nil {
			clear(p.subscription.standInUntil)
		}
	}
}
