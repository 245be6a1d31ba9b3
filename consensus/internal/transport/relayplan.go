package transport

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	relaysMin = 2                      // peers that are asked for the votes of a distant member
	planPause = 250 * time.Millisecond // between two choices of relays
	widenFor  = time.Minute            // further relays stay after votes were missed

	// lagMax is how long a relay may take to announce a height that we have. It exceeds heightsDelay.
	lagMax = 2 * time.Second

	// A distance counts hops between essential peers. Anybody can be a public peer and claim any
	// distance, so a path through one counts as unknown.
	distanceUnknown = 16

	muteBit = 0x80
)

// relayPlan is a record of the subscribe session. It tells a peer which votes others will relay, and
// gives it the distances by which to choose its own relays.
type relayPlan struct {
	roster     chain.Hash // of the members' IDs; a peer with other members ignores the entries
	entries    []byte     // the sender's distance to each member, with muteBit if it has other relays
	statements chain.Hash // of the sender's list of version statements
}

func (p relayPlan) encode() []byte {
	b := appendHash([]byte{tagPlan}, p.roster)
	b = cbor.AppendBytes(b, p.entries)
	return appendHash(b, p.statements)
}

func decodePlan(body []byte) (relayPlan, error) {
	r := cbor.NewReader("relay plan", body)
	p := relayPlan{readHash(&r), r.Bytes(consensus.MembersMax), readHash(&r)}
	return p, r.End()
}

// planState is the gossip task's state for choosing relays.
type planState struct {
	members []consensus.Member
	roster  chain.Hash

	outdated  bool
	notBefore time.Time

	doublings int       // of relaysMin
	narrowAt  time.Time // when one of them ends

	dueHeight  uint64 // that we have had for lagMax
	nextHeight uint64 // becomes due at nextDueAt
	nextDueAt  time.Time
}

func (s *planState) setMembers(members *consensus.Set) {
	s.members = nil
	if members != nil {
		s.members = members.Members()
	}
	var ids []byte
	for _, m := range s.members {
		ids = appendID(ids, m.ID)
	}
	s.roster = chain.HashOf(ids)
	s.outdated = true
}

// entry returns what a peer's plan says about the member with that index.
func (s *planState) entry(p *peer, member int) (distance int, muted bool) {
	if p.subscription == nil {
		return distanceUnknown, false
	}
	plan := &p.subscription.plan
	if plan.roster != s.roster || member >= len(plan.entries) {
		return distanceUnknown, false
	}
	e := plan.entries[member]
	return max(int(e&^muteBit), 1), e&muteBit != 0
}

// widenRelays doubles the relays, because the replica has had to fetch a decision that others have
// reached by votes.
func (g *gossip) widenRelays() {
	s := &g.plan
	s.narrowAt = g.now.Add(widenFor)
	if relaysMin<<s.doublings < len(g.peers) {
		s.doublings++
		s.outdated = true
	}
}

// noteLagging finds the peers that have stopped following, or are catching up. They have no current votes
// to relay, however near they are to a member.
func (g *gossip) noteLagging() {
	s := &g.plan
	if !g.now.Before(s.nextDueAt) {
		s.dueHeight = s.nextHeight
		s.nextHeight = g.seen.heights.last
		s.nextDueAt = g.now.Add(lagMax)
	}
	for _, p := range g.peers {
		if from := p.source; from != nil && from.lagging != (from.heights.last < s.dueHeight) {
			from.lagging = !from.lagging
			s.outdated = true
		}
	}
}

// candidate is a peer that may relay for us, with the plan that is being made for it.
type candidate struct {
	*peer
	hop     int
	draws   *rand.PCG // one per member, the same in each plan, so that a choice among equals lasts
	entries []byte

	distance int // through this peer, to the member at hand
	draw     uint64
}

// planRelays chooses the relays anew if that is due, and sends the plans that have changed.
func (g *gossip) planRelays(ctx context.Context) {
	s := &g.plan
	if s.doublings > 0 && g.reached(s.narrowAt) {
		s.doublings--
		s.narrowAt = g.now.Add(widenFor)
		s.outdated = true
	}
	if !s.outdated || !g.reached(s.notBefore) {
		return
	}
	s.outdated = false
	s.notBefore = g.now.Add(planPause)
	g.publishPeerLists()
	candidates := g.candidates(ctx)
	for i := range s.members {
		g.chooseRelays(i, candidates)
	}
	for _, c := range candidates {
		record := relayPlan{s.roster, c.entries, g.seen.statements}.encode()
		if !bytes.Equal(record, c.control.plan) {
			c.control.plan = record
			c.control.muted = slices.ContainsFunc(c.entries, func(e byte) bool { return e&muteBit != 0 })
			c.control.send(record)
		}
	}
}

// candidates returns the peers that understand plans. The others relay everything.
func (g *gossip) candidates(ctx context.Context) (all []*candidate) {
	for _, p := range g.peers {
		if p.control == nil {
			continue
		}
		announced := p.subscription != nil && features(p.subscription.near.salt)&featurePlans != 0
		if !announced && p.control.plan == nil {
			continue
		}
		seed := fingerprint(0, []byte(string(g.Self)+string(p.id)))
		c := &candidate{peer: p, hop: distanceUnknown, draws: rand.NewPCG(seed, seed)}
		if p.source != nil && !p.source.lagging && g.isEssential(ctx, p) {
			c.hop = 1
		}
		all = append(all, c)
	}
	return all
}

// chooseRelays appends a member's entry to each plan. The first relay is nearer to the member than we
// are, so the relays form no closed circle. Without a known path, all peers are asked.
func (g *gossip) chooseRelays(member int, candidates []*candidate) {
	own := distanceUnknown
	for _, c := range candidates {
		theirs, _ := g.plan.entry(c.peer, member)
		c.distance = theirs + c.hop
		c.draw = c.draws.Uint64()
		own = min(own, c.distance)
	}
	id := g.plan.members[member].ID
	_, near := slices.BinarySearch(g.relay.near, fingerprint(0, []byte(id)))
	asked := len(candidates)
	if near || id == g.Self {
		own = 1
	} else if own < distanceUnknown {
		asked = relaysMin << g.plan.doublings
		slices.SortFunc(candidates, func(a, b *candidate) int {
			return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.draw, b.draw))
		})
	}
	for rank, c := range candidates {
		entry := byte(own)
		if rank >= asked {
			entry |= muteBit
		}
		c.entries = append(c.entries, entry)
	}
}

// publishPeerLists shows the versions sessions which lists the peers have.
func (g *gossip) publishPeerLists() {
	if g.versions == nil {
		return
	}
	lists := map[p2p.PeerID]chain.Hash{}
	for _, p := range g.peers {
		if p.subscription != nil {
			lists[p.id] = p.subscription.plan.statements
		}
	}
	g.effects = append(g.effects, func(tx *stm.Tx) {
		if !maps.Equal(lists, g.versions.peerLists.Get(tx)) {
			g.versions.peerLists.Set(tx, lists)
		}
	})
}
