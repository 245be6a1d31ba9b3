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

// relayPlanner tells each peer whose facts it should relay to us.
type relayPlanner struct {
	config    *Config
	seen      *replicaState
	clock     *turnClock
	effects   *turnEffects
	peers     *peerSet
	peerLists *stm.Var[map[p2p.PeerID]chain.Hash] // of versionGossip; nil without Config.Versions

	features    features                        // that we subscribe with
	nearIDs     *stm.Var[map[consensus.ID]bool] // the members that send us their facts themselves
	near        []uint64                        // their fingerprints
	subscribeAt time.Time                       // when to compute near again; zero if it is up to date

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

func (rp *relayPlanner) setMembers(members *consensus.Set) {
	rp.members = nil
	if members != nil {
		rp.members = members.Members()
	}
	var ids []byte
	for _, m := range rp.members {
		ids = appendID(ids, m.ID)
	}
	rp.roster = chain.HashOf(ids)
	rp.outdated = true
}

// entry returns what a peer's plan says about the member with that index.
func (rp *relayPlanner) entry(p *peer, member int) (distance int, muted bool) {
	if p.subscription == nil {
		return distanceUnknown, false
	}
	plan := &p.subscription.plan
	if plan.roster != rp.roster || member >= len(plan.entries) {
		return distanceUnknown, false
	}
	e := plan.entries[member]
	return max(int(e&^muteBit), 1), e&muteBit != 0
}

func (rp *relayPlanner) reviewSubscription() {
	if rp.subscribeAt.IsZero() {
		rp.subscribeAt = rp.clock.now.Add(subscribeDelay)
	}
}

// subscribe tells all peers which members' facts they need not relay.
func (rp *relayPlanner) subscribe() {
	if rp.subscribeAt.IsZero() || !rp.clock.reached(rp.subscribeAt) {
		return
	}
	var near []uint64
	ids := map[consensus.ID]bool{}
	for _, p := range rp.peers.all {
		if p.source != nil && isMember(rp.seen.members, p.source.link.id) {
			ids[p.source.link.id] = true
			near = append(near, fingerprint(0, []byte(p.source.link.id)))
		}
	}
	slices.Sort(near)
	near = slices.Compact(near)
	changed := !slices.Equal(near, rp.near)
	rp.near, rp.subscribeAt = near, time.Time{}
	rp.outdated = true
	rp.effects.add(func(tx *stm.Tx) { rp.nearIDs.Set(tx, ids) })
	record := summary{tag: tagNear, salt: uint64(rp.features), fingerprints: near}.encode()
	for _, p := range rp.peers.all {
		if s := p.control; s != nil && (changed || !s.greeted) {
			s.greeted = true
			s.send(record)
		}
	}
}

// reviewRelays has the relays chosen anew.
func (rp *relayPlanner) reviewRelays() { rp.outdated = true }

// widenRelays doubles the relays, because the replica has had to fetch a decision that others have
// reached by votes.
func (rp *relayPlanner) widenRelays() {
	rp.narrowAt = rp.clock.now.Add(widenFor)
	if relaysMin<<rp.doublings < len(rp.peers.all) {
		rp.doublings++
		rp.outdated = true
	}
}

// noteLagging finds the peers that have stopped following, or are catching up. They have no current votes
// to relay, however near they are to a member.
func (rp *relayPlanner) noteLagging() {
	if !rp.clock.now.Before(rp.nextDueAt) {
		rp.dueHeight = rp.nextHeight
		rp.nextHeight = rp.seen.heights.last
		rp.nextDueAt = rp.clock.now.Add(lagMax)
	}
	for _, p := range rp.peers.all {
		if from := p.source; from != nil && from.lagging != (from.heights.last < rp.dueHeight) {
			from.lagging = !from.lagging
			rp.outdated = true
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
func (rp *relayPlanner) planRelays(ctx context.Context) {
	if rp.doublings > 0 && rp.clock.reached(rp.narrowAt) {
		rp.doublings--
		rp.narrowAt = rp.clock.now.Add(widenFor)
		rp.outdated = true
	}
	if !rp.outdated || !rp.clock.reached(rp.notBefore) {
		return
	}
	rp.outdated = false
	rp.notBefore = rp.clock.now.Add(planPause)
	rp.publishPeerLists()
	candidates := rp.candidates(ctx)
	for i := range rp.members {
		rp.chooseRelays(i, candidates)
	}
	for _, c := range candidates {
		record := relayPlan{rp.roster, c.entries, rp.seen.statements}.encode()
		if !bytes.Equal(record, c.control.plan) {
			c.control.plan = record
			c.control.muted = slices.ContainsFunc(c.entries, func(e byte) bool { return e&muteBit != 0 })
			c.control.send(record)
		}
	}
}

// candidates returns the peers that understand plans. The others relay everything.
func (rp *relayPlanner) candidates(ctx context.Context) (all []*candidate) {
	for _, p := range rp.peers.all {
		if p.control == nil {
			continue
		}
		announced := p.subscription != nil && features(p.subscription.near.salt)&featurePlans != 0
		if !announced && p.control.plan == nil {
			continue
		}
		seed := fingerprint(0, []byte(string(rp.config.Self)+string(p.id)))
		c := &candidate{peer: p, hop: distanceUnknown, draws: rand.NewPCG(seed, seed)}
		if p.source != nil && !p.source.lagging && rp.peers.isEssential(ctx, p) {
			c.hop = 1
		}
		all = append(all, c)
	}
	return all
}

// chooseRelays appends a member's entry to each plan. The first relay is nearer to the member than we
// are, so the relays form no closed circle. Without a known path, all peers are asked.
func (rp *relayPlanner) chooseRelays(member int, candidates []*candidate) {
	own := distanceUnknown
	for _, c := range candidates {
		theirs, _ := rp.entry(c.peer, member)
		c.distance = theirs + c.hop
		c.draw = c.draws.Uint64()
		own = min(own, c.distance)
	}
	id := rp.members[member].ID
	_, near := slices.BinarySearch(rp.near, fingerprint(0, []byte(id)))
	asked := len(candidates)
	if near || id == rp.config.Self {
		own = 1
	} else if own < distanceUnknown {
		asked = relaysMin << rp.doublings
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
func (rp *relayPlanner) publishPeerLists() {
	if rp.peerLists == nil {
		return
	}
	lists := map[p2p.PeerID]chain.Hash{}
	for _, p := range rp.peers.all {
		if p.subscription != nil {
			lists[p.id] = p.subscription.plan.statements
		}
	}
	rp.effects.add(func(tx *stm.Tx) {
		if !maps.Equal(lists, rp.peerLists.Get(tx)) {
			rp.peerLists.Set(tx, lists)
		}
	})
}
