package transport

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

const (
	// relayInlineBytes is the largest payload that a relay pushes, although the receiver may get a
	// copy from each peer. The origin pushes up to partBytesMin.
	relayInlineBytes = 1 << 10
	announceEvery    = 25 * time.Millisecond // parts that arrive within it are announced together
	redeliverAfter   = 500 * time.Millisecond

	// Payloads that the replica does not miss are kept for peers within these limits.
	keptHeights  = 4
	keptMax      = 1024
	keptBytesMax = 64 << 20
)

// payloadSet puts payloads together, announces them to peers, and hands them to the replica.
type payloadSet struct {
	config  *Config
	seen    *replicaState
	clock   *turnClock
	effects *turnEffects
	peers   *peerSet

	served *stm.Var[persist.Trie[chain.Hash, servedParts]] // for the fetch sessions

	byHash     map[chain.Hash]*payload
	all        []*payload // oldest first
	wanted     []*payload // in the order of Gossip.Missing
	changed    []*payload // since the last announcement
	announceAt time.Time
	moved      progress // of any payload
}

// payload is one that is being fetched or spread.
type payload struct {
	hash   chain.Hash
	origin consensus.ID // empty until a fact distributes it
	height uint64       // the replica's when it was last named
	data   []byte       // nil until complete

	manifest *manifest // verified
	forged   bool      // the origin's manifest did not add up to the payload
	oversize bool      // by its manifest; if it is decided, it comes with the decision
	parts    [][]byte
	have     partSet
	asked    partSet // requested at least once
	compactState

	wanted    bool
	moved     progress  // begins when it becomes wanted
	deliverAt time.Time // when to hand it to the replica, if that still misses it
	searches  [standings]search
}

// servedParts is an immutable copy of a payload's parts, for the sessions that serve them.
type servedParts struct {
	root   chain.Hash
	parts  [][]byte // nil where missing
	whole  []byte   // nil until complete
	recipe *recipe  // may be nil
}

func (ps *payloadSet) payload(hash chain.Hash) *payload {
	p := ps.byHash[hash]
	if p == nil {
		p = &payload{hash: hash}
		ps.byHash[hash], ps.all = p, append(ps.all, p)
	}
	p.height = ps.seen.heights.last
	return p
}

// trackPayloads brings the set up to date with what the replica misses and what new facts name.
func (ps *payloadSet) trackPayloads(ctx context.Context, fresh []Fact) {
	before, count := ps.wanted, len(ps.all)
	ps.wanted = nil
	for _, hash := range ps.seen.missing {
		p := ps.payload(hash)
		if !p.wanted {
			p.moved = progress{ps.clock.now, ps.clock.now}
			p.deliverAt = ps.clock.now
			clear(p.searches[:])
		}
		ps.wanted = append(ps.wanted, p)
	}
	for _, p := range before {
		p.wanted = false
	}
	for _, p := range ps.wanted {
		p.wanted = true
	}
	for _, p := range before {
		if !p.wanted && p.data == nil && ps.loadPayload(ctx, p) {
			ps.partsChanged(p)
		}
	}
	for _, f := range fresh {
		for _, hash := range f.Payloads {
			ps.distribute(ctx, ps.payload(hash), f)
		}
	}
	for _, p := range ps.wanted {
		ps.takeOffers(ctx, p)
	}
	if len(ps.all) > count {
		ps.prunePayloads()
	}
}

// distribute prepares a payload for being sent with a fact.
func (ps *payloadSet) distribute(ctx context.Context, p *payload, f Fact) {
	if p.origin != f.Origin {
		p.origin, p.forged, p.oversize = f.Origin, false, false
	}
	if p.data == nil && (p.wanted || !ps.loadPayload(ctx, p)) {
		ps.takeOffers(ctx, p)
	}
	canSign := ps.config.Sign != nil || ps.config.Verify == nil // a follower may have a member's ID without its key
	if canSign && ps.config.isOwn(f) && len(p.data) > partBytesMin && (p.manifest == nil || p.manifest.author != ps.config.Self) {
		m := newManifest(ps.config, p.hash, p.data)
		signature, err := ps.config.sign(ctx, "manifest", m.root[:])
		if err != nil {
			return // peers fetch the payload whole
		}
		m.signature, p.manifest = signature, m
		p.parts, p.have = p.manifest.split(p.data), p.manifest.all()
		p.compactState = compactState{recipe: ps.ownRecipe(ctx, p)}
		ps.serveParts(p)
	}
}

// loadPayload completes p if the replica has it.
func (ps *payloadSet) loadPayload(ctx context.Context, p *payload) (ok bool) {
	var data []byte
	update(ctx, func(tx *stm.Tx) { data, ok = ps.config.Gossip.Payload(tx, p.hash) })
	if ok {
		p.complete(data)
	}
	return ok
}

// complete sets the data of a payload that did not come in parts, and fills in those that match.
func (p *payload) complete(data []byte) {
	p.data, p.draft = data, nil
	if data == nil {
		p.data = []byte{}
	}
	if m := p.manifest; m != nil && m.size == len(data) {
		for i, part := range m.split(data) {
			if m.matches(i, part) {
				p.parts[i], p.have = part, p.have|1<<i
			}
		}
	}
}

// takeOffers looks for the payload or its manifest among what peers have pushed.
func (ps *payloadSet) takeOffers(ctx context.Context, p *payload) {
	for _, from := range ps.peers.all {
		if p.data != nil {
			return
		}
		if from.source == nil {
			continue
		}
		o := from.source.offers[p.hash]
		if o.inline != nil && len(o.inline) <= ps.config.PayloadBytes {
			p.complete(o.inline)
			ps.serveParts(p)
		} else if m := o.manifest; m != nil && p.manifest == nil && !p.forged && p.origin != "" && m.author == p.origin {
			from.source.edit(p.hash, func(o *offer) { o.manifest = nil })
			switch {
			case !ps.config.verify(m.author, "manifest", m.root[:], m.signature):
				from.source.link.blame(ctx, fmt.Errorf("transport: the manifest of payload %.16s is not signed by %v", p.hash, m.author))
			case m.size > ps.config.PayloadBytes: // the peer may have a higher limit
				p.oversize = true
			default:
				p.manifest, p.parts = m, make([][]byte, len(m.hashes))
			}
		}
	}
}

// addPart stores a part that matches the manifest m.
func (ps *payloadSet) addPart(p *payload, m *manifest, i byte, part []byte, from standing) {
	if p.manifest != m || p.data != nil || p.have&(1<<i) != 0 {
		return
	}
	p.parts[i], p.have = part, p.have|1<<i
	p.moved.note(ps.clock.now, from)
	ps.moved.note(ps.clock.now, from)
	if p.have == m.all() {
		if data := bytes.Join(p.parts, nil); chain.HashOf(data) == p.hash {
			p.data, p.parts, p.draft = data, m.split(data), nil
		} else { // the origin's fault, not that of the peers that relayed the parts
			p.manifest, p.parts, p.have, p.asked, p.forged = nil, nil, 0, 0, true
			p.compactState = compactState{}
		}
	}
	ps.partsChanged(p)
}

// addWhole stores a payload that has arrived in one piece.
func (ps *payloadSet) addWhole(p *payload, data []byte) {
	p.complete(data)
	ps.partsChanged(p)
}

func (ps *payloadSet) partsChanged(p *payload) {
	if ps.byHash[p.hash] == p {
		ps.serveParts(p)
		if !slices.Contains(ps.changed, p) {
			ps.changed = append(ps.changed, p)
		}
	}
}

func (ps *payloadSet) serveParts(p *payload) {
	served := servedParts{p.announcement().root, slices.Clone(p.parts), p.data, p.recipe}
	ps.effects.add(func(tx *stm.Tx) { ps.served.Set(tx, ps.served.Get(tx).Set(p.hash, served)) })
}

func (p *payload) announcement() have {
	h := have{payload: p.hash, parts: p.have, complete: p.data != nil, compact: p.recipe != nil}
	if p.manifest != nil {
		h.root = p.manifest.root
	}
	return h
}

// introduce sends what precedes a fact that names the payload. Each receiver is told to start at
// another part, so that the origin's first copy already covers the whole payload.
func (ps *payloadSet) introduce(hash chain.Hash, own bool, receivers []*sink) {
	p := ps.byHash[hash]
	if p == nil {
		return
	}
	var record []byte
	pushed := p.data != nil && (len(p.data) <= relayInlineBytes || own && len(p.data) <= partBytesMin)
	if pushed {
		record = inline{data: p.data}.encode()
	} else if p.manifest != nil {
		record = p.manifest.encode()
	}
	for i, s := range receivers {
		if record != nil {
			s.send(record)
		}
		if recipe := ps.pushable(p); own && recipe != nil && s.features&featureRecipes != 0 {
			s.send(recipe)
		}
		if h := p.announcement(); !pushed && (h.complete || h.parts != 0) {
			h.start = uint64(i * len(p.parts) / len(receivers))
			s.announce(h)
		}
	}
}

// announceParts tells of new parts, except to the peers that are known to have them.
func (ps *payloadSet) announceParts() {
	if len(ps.changed) == 0 || !ps.clock.reached(ps.announceAt) {
		return
	}
	for _, p := range ps.changed {
		ours := p.announcement()
		for _, to := range ps.peers.all {
			theirs := to.offer(p.hash)
			needless := theirs.complete || !ours.complete && theirs.root == ours.root && ours.parts&^theirs.parts == 0
			if to.sink != nil && !needless {
				to.sink.announce(ours)
			}
		}
	}
	ps.changed, ps.announceAt = nil, ps.clock.now.Add(announceEvery)
}

func (p *peer) offer(hash chain.Hash) offer {
	if p.source == nil {
		return offer{}
	}
	return p.source.offers[hash]
}

func (ps *payloadSet) deliverPayloads(ctx context.Context) error {
	for _, p := range ps.wanted {
		if p.data == nil || !ps.clock.reached(p.deliverAt) {
			continue
		}
		p.deliverAt = ps.clock.now.Add(redeliverAfter)
		ps.clock.reached(p.deliverAt)
		if err := stm.Do(ctx, func(tx *stm.Tx) error { return ps.config.Gossip.ReceivePayload(tx, p.hash, p.data) }); err != nil {
			return err
		}
	}
	return nil
}

func (ps *payloadSet) prunePayloads() {
	count, size := 0, 0
	for _, p := range slices.Backward(ps.all) {
		if p.wanted {
			continue
		}
		if count < keptMax && size < keptBytesMax && p.height+keptHeights > ps.seen.heights.last {
			count, size = count+1, size+p.bytes()
			continue
		}
		delete(ps.byHash, p.hash)
		ps.effects.add(func(tx *stm.Tx) {
			if _, ok := ps.served.Get(tx).Get(p.hash); ok {
				ps.served.Set(tx, ps.served.Get(tx).Delete(p.hash))
			}
		})
		for _, from := range ps.peers.all {
			if from.source != nil {
				from.source.forget(p.hash)
			}
		}
	}
	ps.all = slices.DeleteFunc(ps.all, func(p *payload) bool { return ps.byHash[p.hash] != p })
}

func (p *payload) bytes() int {
	size := len(p.data)
	if p.manifest != nil {
		size = max(size, p.manifest.size)
	}
	if p.recipe != nil {
		size += len(p.recipe.record)
	}
	return size
}
