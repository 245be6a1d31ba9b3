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

// payloadFetcher chooses which peer is asked for which part of a missing payload.
type payloadFetcher struct {
	config   *Config
	seen     *replicaState
	clock    *turnClock
	jobs     *fetchJobs
	payloads *payloadSet

	found find
}

// fetchPayloads gives the idle fetch sessions work for the missing payloads.
func (pf *payloadFetcher) fetchPayloads(ctx context.Context) {
	var tiers []tier
	for _, p := range pf.payloads.wanted {
		if p.data == nil && tiers == nil {
			tiers = pf.jobs.tiers(ctx)
		}
		for _, t := range tiers {
			pf.fetchPayload(ctx, p, t)
		}
	}
}

func (pf *payloadFetcher) fetchPayload(ctx context.Context, p *payload, t tier) {
	if p.data == nil && p.manifest != nil && pf.fetchRecipe(ctx, p, t) {
		return
	}
	if p.data != nil { // perhaps from the recipe
		return
	}
	if p.manifest != nil {
		pf.fetchParts(ctx, p, t)
	}
	pf.fetchWhole(p, t)
}

// A part is fetched from a peer of the first rank that has it, even if that means waiting.
const (
	rankRelay = iota
	rankOrigin
	rankSuspect
	ranks
)

func (pf *payloadFetcher) rank(from *peer, p *payload) int {
	switch {
	case pf.jobs.suspect(from.fetcher):
		return rankSuspect
	case from.source.link.id == p.origin:
		return rankOrigin
	}
	return rankRelay
}

// fetchParts asks each idle peer for its share of the parts, and no two for the same. Where links
// are fast, it asks for more: a relay could not announce them sooner than they arrive.
func (pf *payloadFetcher) fetchParts(ctx context.Context, p *payload, t tier) {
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
			if o.root != m.root || pf.rank(from, p) != rank {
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
			count := max(ceilDiv(len(m.hashes), len(t.peers)), pf.jobs.speedOf(t.standing).within(announceEvery, m.partBytes()))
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
			pf.jobs.assign(from.fetcher, &job{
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
func (pf *payloadFetcher) finder(p *payload, t tier) *fetcher {
	if p.oversize || pf.found.height != pf.seen.heights.last || pf.clock.now.Sub(pf.found.at) > searchAfter {
		return nil
	}
	if slices.ContainsFunc(t.peers, func(from *peer) bool { o := from.offer(p.hash); return o.complete || o.parts != 0 }) {
		return nil
	}
	return pf.found.by
}

// fetchWhole asks one peer for the whole payload if there is no manifest, or if nobody delivers its
// parts. Only the payload's own hash is trusted then.
func (pf *payloadFetcher) fetchWhole(p *payload, t tier) {
	s := &p.searches[t.standing]
	finder := pf.finder(p, t)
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
		promising := score == scoreAnnounced && !pf.jobs.suspect(from.fetcher)
		if t.mayAsk(from) && score > bestScore && (promising || !slices.Contains(s.tried, from.id)) {
			best, bestScore = from, score
		}
	}
	if best == nil && len(s.tried) > 0 {
		*s = search{passes: s.passes + 1, passedAt: pf.clock.now}
	}
	announced := p.manifest == nil && !p.oversize && bestScore == scoreAnnounced
	continued := best != nil && best.fetcher == finder
	if (announced || continued || pf.searchIsDue(p, t.standing)) && best != nil {
		if continued {
			pf.found = find{}
		}
		s.tried = append(s.tried, best.id)
		repeated := pf.jobs.anyJob(t, func(j *job) bool { return j.target == p })
		pf.jobs.assign(best.fetcher, &job{query: query{tag: tagWhole, payload: p.hash}, target: p, itemBytes: pf.config.PayloadBytes, repeated: repeated})
	}
}

// searchIsDue reports whether the peers of a standing have waited long enough for announcements or parts.
func (pf *payloadFetcher) searchIsDue(p *payload, of standing) bool {
	s := &p.searches[of]
	wait := searchAfter << min(s.passes, searchDoublings)
	if p.manifest != nil {
		wait = 2*time.Second + pf.jobs.speedOf(of).allowance(p.manifest.partBytes())
	}
	if p.oversize { // unless its origin has lied, which must not hide it for good
		wait = suspectFor
	}
	return pf.clock.reached(s.passedAt.Add(wait)) && pf.clock.reached(p.moved.seenBy(of).Add(wait))
}

// fetchRecipe takes the recipe that the origin has pushed, or asks one peer for it. It reports
// whether the parts should wait for that.
func (pf *payloadFetcher) fetchRecipe(ctx context.Context, p *payload, t tier) (wait bool) {
	if pf.config.Mempool == nil || t.heeds(p.recipeFrom) {
		return false
	}
	var idle *fetcher
	for _, from := range t.peers {
		switch o, j := from.offer(p.hash), from.fetcher.job; {
		case o.recipe != nil && from.source.link.id == p.origin:
			from.source.edit(p.hash, func(o *offer) { o.recipe = nil })
			pf.payloads.rebuild(ctx, p, p.manifest, o.recipe, standingTrusted)
			return false
		case j != nil && j.tag == tagRecipe && j.manifest == p.manifest:
			wait = wait || !j.overdue
		case t.mayAsk(from) && o.compact && o.root == p.manifest.root && pf.mayAskRecipe(from, p, t.peers):
			idle = from.fetcher
		}
	}
	if t.heeds(p.recipeAsked) || idle == nil {
		return wait
	}
	p.recipeAsked |= t.set()
	pf.jobs.assign(idle, &job{query: query{tag: tagRecipe, payload: p.hash, root: p.manifest.root}, target: p, manifest: p.manifest, itemBytes: p.manifest.size / 2})
	return true
}

// mayAskRecipe reports whether the parts may wait for a peer's recipe. A suspect must not hold up
// the parts that others offer.
func (pf *payloadFetcher) mayAskRecipe(from *peer, p *payload, suppliers []*peer) bool {
	return !pf.jobs.suspect(from.fetcher) || !slices.ContainsFunc(suppliers, func(other *peer) bool {
		return !pf.jobs.suspect(other.fetcher) && other.offer(p.hash).root == p.manifest.root
	})
}

// addItem adds the next item of a job to its payload.
func (pf *payloadFetcher) addItem(ctx context.Context, f *fetcher, j *job, item []byte) {
	switch {
	case j.tag == tagParts:
		pf.payloads.addPart(j.target, j.manifest, j.parts[j.received], item, j.standing)
	case j.tag == tagCells:
		pf.payloads.addCells(j, item)
	case j.tag == tagRecipe:
		if c, err := decodeRecipe(item); err != nil {
			f.link.blame(ctx, err)
		} else {
			missing := j.target.data == nil
			pf.payloads.rebuild(ctx, j.target, j.manifest, c, j.standing)
			j.verified = missing && j.target.data != nil
		}
	case j.target.data == nil:
		if !j.announced {
			pf.found = find{f, pf.clock.now, pf.seen.heights.last}
		}
		pf.payloads.addWhole(j.target, item)
	}
}
