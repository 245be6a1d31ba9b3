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

// payloadSet is the gossip task's state for payloads.
type payloadSet struct {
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

func (g *gossip) payload(hash chain.Hash) *payload {
	s := &g.payloads
	p := s.byHash[hash]
	if p == nil {
		p = &payload{hash: hash}
		s.byHash[hash], s.all = p, append(s.all, p)
	}
	p.height = g.seen.heights.last
	return p
}

// trackPayloads brings the set up to date with what the replica misses and what new facts name.
func (g *gossip) trackPayloads(ctx context.Context, fresh []Fact) {
	s := &g.payloads
	before, count := s.wanted, len(s.all)
	s.wanted = nil
	for _, hash := range g.seen.missing {
		p := g.payload(hash)
		if !p.wanted {
			p.moved = progress{g.now, g.now}
			p.deliverAt = g.now
			clear(p.searches[:])
		}
		s.wanted = append(s.wanted, p)
	}
	for _, p := range before {
		p.wanted = false
	}
	for _, p := range s.wanted {
		p.wanted = true
	}
	for _, p := range before {
		if !p.wanted && p.data == nil && g.loadPayload(ctx, p) {
			g.partsChanged(p)
		}
	}
	for _, f := range fresh {
		for _, hash := range f.Payloads {
			g.distribute(ctx, g.payload(hash), f)
		}
	}
	for _, p := range s.wanted {
		g.takeOffers(ctx, p)
	}
	if len(s.all) > count {
		g.prunePayloads()
	}
}

// distribute prepares a payload for being sent with a fact.
func (g *gossip) distribute(ctx context.Context, p *payload, f Fact) {
	if p.origin != f.Origin {
		p.origin, p.forged, p.oversize = f.Origin, false, false
	}
	if p.data == nil && (p.wanted || !g.loadPayload(ctx, p)) {
		g.takeOffers(ctx, p)
	}
	canSign := g.Sign != nil || g.Verify == nil // a follower may have a member's ID without its key
	if canSign && g.isOwn(f) && len(p.data) > partBytesMin && (p.manifest == nil || p.manifest.author != g.Self) {
		m := newManifest(g.Config, p.hash, p.data)
		signature, err := g.sign(ctx, "manifest", m.root[:])
		if err != nil {
			return // peers fetch the payload whole
		}
		m.signature, p.manifest = signature, m
		p.parts, p.have = p.manifest.split(p.data), p.manifest.all()
		p.compactState = compactState{recipe: g.ownRecipe(ctx, p)}
		g.serveParts(p)
	}
}

// loadPayload completes p if the replica has it.
func (g *gossip) loadPayload(ctx context.Context, p *payload) (ok bool) {
	var data []byte
	update(ctx, func(tx *stm.Tx) { data, ok = g.Gossip.Payload(tx, p.hash) })
	if ok {
		p.complete(data)
	}
	return ok
}

// complete sets the data of a payload that did not come in parts, and fills in those that match.
func (p *payload) complete(data []byte) {
	if p.data, p.draft = data, nil; data == nil {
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
func (g *gossip) takeOffers(ctx context.Context, p *payload) {
	for _, from := range g.peers {
		if p.data != nil {
			return
		}
		if from.source == nil {
			continue
		}
		o := from.source.offers[p.hash]
		if o.inline != nil && len(o.inline) <= g.PayloadBytes {
			p.complete(o.inline)
			g.serveParts(p)
		} else if m := o.manifest; m != nil && p.manifest == nil && !p.forged && p.origin != "" && m.author == p.origin {
			from.source.edit(p.hash, func(o *offer) { o.manifest = nil })
			switch {
			case !g.verify(m.author, "manifest", m.root[:], m.signature):
				from.source.link.blame(ctx, fmt.Errorf("transport: the manifest of payload %.16s is not signed by %v", p.hash, m.author))
			case m.size > g.PayloadBytes: // the peer may have a higher limit
				p.oversize = true
			default:
				p.manifest, p.parts = m, make([][]byte, len(m.hashes))
			}
		}
	}
}

// addPart stores a part that matches the manifest m.
func (g *gossip) addPart(p *payload, m *manifest, i byte, part []byte, from standing) {
	if p.manifest != m || p.data != nil || p.have&(1<<i) != 0 {
		return
	}
	p.parts[i], p.have = part, p.have|1<<i
	p.moved.note(g.now, from)
	g.payloads.moved.note(g.now, from)
	if p.have == m.all() {
		if data := bytes.Join(p.parts, nil); chain.HashOf(data) == p.hash {
			p.data, p.parts, p.draft = data, m.split(data), nil
		} else { // the origin's fault, not that of the peers that relayed the parts
			p.manifest, p.parts, p.have, p.asked, p.forged = nil, nil, 0, 0, true
			p.compactState = compactState{}
		}
	}
	g.partsChanged(p)
}

func (g *gossip) partsChanged(p *payload) {
	if s := &g.payloads; s.byHash[p.hash] == p {
		g.serveParts(p)
		if !slices.Contains(s.changed, p) {
			s.changed = append(s.changed, p)
		}
	}
}

func (g *gossip) serveParts(p *payload) {
	served := servedParts{p.announcement().root, slices.Clone(p.parts), p.data, p.recipe}
	g.effects = append(g.effects, func(tx *stm.Tx) { g.served.Set(tx, g.served.Get(tx).Set(p.hash, served)) })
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
func (g *gossip) introduce(p *payload, own bool, receivers []*sink) {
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
		if recipe := g.pushable(p); own && recipe != nil && s.features&featureRecipes != 0 {
			s.send(recipe)
		}
		if h := p.announcement(); !pushed && (h.complete || h.parts != 0) {
			h.start = uint64(i * len(p.parts) / len(receivers))
			s.announce(h)
		}
	}
}

// announceParts tells of new parts, except to the peers that are known to have them.
func (g *gossip) announceParts() {
	s := &g.payloads
	if len(s.changed) == 0 || !g.reached(s.announceAt) {
		return
	}
	for _, p := range s.changed {
		ours := p.announcement()
		for _, to := range g.peers {
			theirs := to.offer(p.hash)
			needless := theirs.complete || !ours.complete && theirs.root == ours.root && ours.parts&^theirs.parts == 0
			if to.sink != nil && !needless {
				to.sink.announce(ours)
			}
		}
	}
	s.changed, s.announceAt = nil, g.now.Add(announceEvery)
}

func (p *peer) offer(hash chain.Hash) offer {
	if p.source == nil {
		return offer{}
	}
	return p.source.offers[hash]
}

func (g *gossip) deliverPayloads(ctx context.Context) error {
	for _, p := range g.payloads.wanted {
		if p.data == nil || !g.reached(p.deliverAt) {
			continue
		}
		p.deliverAt = g.now.Add(redeliverAfter)
		g.reached(p.deliverAt)
		if err := stm.Do(ctx, func(tx *stm.Tx) error { return g.Gossip.ReceivePayload(tx, p.hash, p.data) }); err != nil {
			return err
		}
	}
	return nil
}

func (g *gossip) prunePayloads() {
	s := &g.payloads
	count, size := 0, 0
	for _, p := range slices.Backward(s.all) {
		if p.wanted {
			continue
		}
		if count < keptMax && size < keptBytesMax && p.height+keptHeights > g.seen.heights.last {
			count, size = count+1, size+p.bytes()
			continue
		}
		delete(s.byHash, p.hash)
		g.effects = append(g.effects, func(tx *stm.Tx) {
			if _, ok := g.served.Get(tx).Get(p.hash); ok {
				g.served.Set(tx, g.served.Get(tx).Delete(p.hash))
			}
		})
		for _, from := range g.peers {
			if from.source != nil {
				from.source.forget(p.hash)
			}
		}
	}
	s.all = slices.DeleteFunc(s.all, func(p *payload) bool { return s.byHash[p.hash] != p })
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
