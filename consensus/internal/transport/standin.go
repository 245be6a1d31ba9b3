package transport

import (
	"time"

	"github.com/synodkit/synod/consensus"
)

// relayGrace is how long a vote that we have may still be under way to a peer through its relays.
const relayGrace = repairMin / 2

// voter returns the index of a fact's origin, and whether relay plans apply to the fact.
func (g *gossip) voter(f Fact) (member int, planned bool) {
	if g.seen.members == nil || g.isOwn(f) || f.To != "" || len(f.Payloads) > 0 && !g.DAG || f.Sample {
		return 0, false
	}
	return g.seen.members.Index(f.Origin)
}

// hasOtherRelays reports whether we leave a member's votes to the relays that a peer has chosen.
func (g *gossip) hasOtherRelays(p *peer, member int) bool {
	_, muted := g.plan.entry(p, member)
	return muted && !g.now.Before(p.subscription.standInUntil[member])
}

// standIn is called with a fact that a peer at our height lacks. If its relays should have brought that
// by now, we relay the origin's votes too. A pause or a failed leader leaves no vote missing, and so adds no relay.
func (g *gossip) standIn(p *peer, f Fact) {
	member, planned := g.voter(f)
	if planned && g.hasOtherRelays(p, member) && g.now.Sub(g.relay.votedAt[member]) >= relayGrace {
		p.subscription.standInUntil[member] = g.now.Add(widenFor)
	}
}

// renumber forgets what is kept by a member's index, after the members have changed.
func (g *gossip) renumber(members *consensus.Set) {
	g.plan.setMembers(members)
	g.relay.votedAt = make([]time.Time, len(g.plan.members))
	for _, p := range g.peers {
		if p.subscription != nil {
			clear(p.subscription.standInUntil)
		}
	}
}
