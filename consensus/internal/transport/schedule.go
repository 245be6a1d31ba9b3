package transport

import (
	"context"
	"math/bits"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

const (
	// A payload that nobody announces is asked of each peer in turn after this time without a part.
	searchAfter = 250 * time.Millisecond
	// The time doubles with each pass over the peers, so many times.
	searchDoublings = 3
)

// fetchPayloads gives the idle fetch sessions work for the missing payloads.
func (g *gossip) fetchPayloads(ctx context.Context) {
	var tiers []tier
	for _, p := range g.payloads.wanted {
		if p.data == nil && tiers == nil {
			tiers = g.tiers(ctx)
		}
		for _, t := range tiers {
			g.fetchPayload(ctx, p, t)
		}
	}
}

func (g *gossip) fetchPayload(ctx context.Context, p *payload, t tier) {
	if p.data == nil && p.manifest != nil && g.fetchRecipe(ctx, p, t) {
		return
	}
	if p.data != nil { // perhaps from the recipe
		return
	}
	if p.manifest != nil {
		g.fetchParts(ctx, p, t)
	}
	g.fetchWhole(p, t)
}

// suppliers returns the peers that can be fetched from, starting at a random one.
func (g *gossip) suppliers(ctx context.Context) []*peer {
	all := make([]*peer, 0, len(g.peers))
	for _, p := range g.peers {
		if p.fetcher != nil && p.source != nil {
			all = append(all, p)
		}
	}
	if len(all) < 2 {
		return all
	}
	first := env.Rand(ctx).IntN(len(all))
	return slices.Concat(all[first:], all[:first])
}

// A part is fetched from a peer of the first rank that has it, even if that means waiting.
const (
	rankRelay = iota
	rankOrigin
	rankSuspect
	ranks
)

func (g *gossip) rank(from *peer, p *payload) int {
	switch {
	case g.suspect(from.fetcher):
		return rankSuspect
	case from.source.link.id == p.origin:
		return rankOrigin
	}
	return rankRelay
}

// fetchParts asks each idle peer for its share of the parts, and no two for the same. Where links
// are fast, it asks for more: a relay could not announce them sooner than they arrive.
func (g *gossip) fetchParts(ctx context.Context, p *payload, t tier) {
	m := p.manifest
	need := m.all() &^ p.have
	for _, from := range t.peers {
		if j := from.fetcher.job; j != nil && j.manifest == m && !j.overdue {
			need &^= setOf(j.parts)
		}
	}
	for rank := 0; rank < ranks && need != 0; rank++ {
		var offered partSet
		for _, from := range t.peers {
			o := from.offer(p.hash)
			if o.root != m.root || g.rank(from, p) != rank {
				continue
			}
			offered |= o.parts
			if !t.mayAsk(from) || need&o.parts == 0 {
				continue
			}
			start := int(o.start)
			if rank != rankOrigin {
				start = env.Rand(ctx).IntN(len(m.hashes))
			}
			count := max(ceilDiv(len(m.hashes), len(t.peers)), g.speedOf(t.standing).within(announceEvery, m.partBytes()))
			if rank == rankOrigin && originIsFaster(from.fetcher, m, need) {
				count = partsMax
			}
			gapsOnly := p.draft != nil && o.compact && !t.heeds(p.draftFailed)
			if gapsOnly {
				count *= p.draft.saving(need & o.parts)
			}
			parts := pick(need&o.parts, start, count)
			q := query{tag: tagParts, payload: p.hash, root: m.root, parts: parts}
			if gapsOnly {
				q = p.draft.narrow(q)
			}
			g.assign(from.fetcher, &job{
				query: q, draft: p.draft,
				target: p, manifest: m, itemBytes: m.partBytes(), repeated: p.asked&setOf(parts) != 0, fromOrigin: rank == rankOrigin,
			})
			need, p.asked = need&^setOf(parts), p.asked|setOf(parts)
		}
		need &^= offered
	}
}

// originIsFaster reports whether the origin is expected to send these parts sooner than relays
// could, which takes an announcement and another request.
func originIsFaster(origin *fetcher, m *manifest, parts partSet) bool {
	detour := announceEvery + min(origin.link.rtt, rttMax)*3/2
	return bits.OnesCount64(uint64(parts)) <= origin.asOrigin.within(detour, m.partBytes())
}

// pick returns up to n parts of a set, in circular order from start.
func pick(s partSet, start, n int) (parts []byte) {
	for k := 0; k < partsMax && len(parts) < n; k++ {
		if i := (start + k) % partsMax; s&(1<<i) != 0 {
			parts = append(parts, byte(i))
		}
	}
	return parts
}

// What makes a peer a good choice for a whole payload.
const (
	scoreFinder = 1 + iota
	scoreAnnounced
)

// search is how far the peers of one standing have been asked for a whole payload.
type search struct {
	tried    []p2p.PeerID // in this pass over them
	passes   int
	passedAt time.Time // when the last pass ended
}

// find is the last search that succeeded. A replica that imports a fork asks for its payloads one by
// one, and may have forgotten their announcements. The next search therefore starts at once, at the same peer.
type find struct {
	by     *fetcher
	at     time.Time
	height uint64
}

// finder returns the session to ask for a payload without waiting for announcements, or nil.
func (g *gossip) finder(p *payload, t tier) *fetcher {
	if p.oversize || g.found.height != g.seen.heights.last || g.now.Sub(g.found.at) > searchAfter {
		return nil
	}
	if slices.ContainsFunc(t.peers, func(from *peer) bool { o := from.offer(p.hash); return o.complete || o.parts != 0 }) {
		return nil
	}
	return g.found.by
}

// fetchWhole asks one peer for the whole payload if there is no manifest, or if nobody delivers its
// parts. Only the payload's own hash is trusted then.
func (g *gossip) fetchWhole(p *payload, t tier) {
	s := &p.searches[t.standing]
	finder := g.finder(p, t)
	var best *peer
	bestScore := -1
	for _, from := range t.peers {
		j := from.fetcher.job
		if j != nil && j.target == p && !j.overdue && j.tag == tagWhole && (j.announced || from.fetcher.standing == t.standing) {
			return
		}
		score := 0
		if from.offer(p.hash).complete {
			score = scoreAnnounced
		} else if from.fetcher == finder {
			score = scoreFinder
		}
		promising := score == scoreAnnounced && !g.suspect(from.fetcher)
		if t.mayAsk(from) && score > bestScore && (promising || !slices.Contains(s.tried, from.id)) {
			best, bestScore = from, score
		}
	}
	if best == nil && len(s.tried) > 0 {
		*s = search{passes: s.passes + 1, passedAt: g.now}
	}
	announced := p.manifest == nil && !p.oversize && bestScore == scoreAnnounced
	continued := best != nil && best.fetcher == finder
	if (announced || continued || g.searchIsDue(p, t.standing)) && best != nil {
		if continued {
			g.found = find{}
		}
		s.tried = append(s.tried, best.id)
		repeated := g.anyJob(t, func(j *job) bool { return j.target == p })
		g.assign(best.fetcher, &job{query: query{tag: tagWhole, payload: p.hash}, target: p, itemBytes: g.PayloadBytes, repeated: repeated})
	}
}

// searchIsDue reports whether the peers of a standing have waited long enough for announcements or parts.
func (g *gossip) searchIsDue(p *payload, of standing) bool {
	s := &p.searches[of]
	wait := searchAfter << min(s.passes, searchDoublings)
	if p.manifest != nil {
		wait = 2*time.Second + g.speedOf(of).allowance(p.manifest.partBytes())
	}
	if p.oversize { // unless its origin has lied, which must not hide it for good
		wait = suspectFor
	}
	return g.reached(s.passedAt.Add(wait)) && g.reached(p.moved.seenBy(of).Add(wait))
}
