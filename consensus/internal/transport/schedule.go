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

// fetchPayload asks the idle peers of a tier for a payload in the cheapest way that is open: by its
// recipe, in parts, or whole. Both recipe and parts need a manifest against which to check them.
func (pf *payloadFetcher) fetchPayload(ctx context.Context, p *payload, t tier) {
	if p.data == nil && p.manifest != nil {
		if wait := pf.fetchRecipe(ctx, p, t); wait {
			return
		}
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

// rank returns a peer's rank as a source of parts. Relays come before the origin, whose uplink would
// otherwise be the limit (TestTheOriginsUplinkIsNotTheLimit).
func (pf *payloadFetcher) rank(from *peer, p *payload) int {
	switch {
	case pf.jobs.suspect(from.fetcher):
		return rankSuspect
	case from.source.link.id == p.origin:
		return rankOrigin
	}
	return rankRelay
}

// fetchParts asks each idle peer of a tier for its share of the missing parts, and no two for the same.
func (pf *payloadFetcher) fetchParts(ctx context.Context, p *payload, t tier) {
	m := p.manifest
	need := m.all() &^ p.have
	for _, from := range t.peers {
		// The parts of an overdue job stay needed, or a peer that withholds them would stall the
		// payload (TestPayloadsGetPastBadPeers).
		if j := from.fetcher.job; j != nil && j.manifest == m && !j.overdue {
			need &^= setOf(j.parts)
		}
	}
	for rank := 0; rank < ranks && need != 0; rank++ {
		var offered partSet
		for _, from := range t.peers {
			o := from.offer(p.hash)
			sameManifest := o.root == m.root // the parts of another would not match our hashes
			if !sameManifest || pf.rank(from, p) != rank {
				continue
			}
			offered |= o.parts
			if t.mayAsk(from) && need&o.parts != 0 {
				need &^= pf.askForParts(ctx, p, t, from, need, rank == rankOrigin)
			}
		}
		// What this rank has offered waits for it, even if its peers are busy now.
		need &^= offered
	}
}

// askForParts gives an idle peer a job for some of the needed parts that it offers, and returns those.
func (pf *payloadFetcher) askForParts(
	ctx context.Context, p *payload, t tier, from *peer, need partSet, fromOrigin bool,
) partSet {
	m, o := p.manifest, from.offer(p.hash)
	available := need & o.parts

	// The origin has told each neighbour to start at another part, so that they can then exchange them.
	start := int(o.start)
	if !fromOrigin {
		start = env.Rand(ctx).IntN(len(m.hashes))
	}

	// Where links are fast, a peer is asked for more than its share: a relay could not announce the
	// parts sooner than they arrive (TestLargePayloadsNeedOneRoundTripOnFastLinks).
	share := ceilDiv(len(m.hashes), len(t.peers))
	count := max(share, pf.jobs.speedOf(t.standing).within(announceEvery, m.partBytes()))
	if fromOrigin && originIsFaster(from.fetcher, m, need) {
		count = partsMax
	}

	// A draft lacks only some cells of each part, so more parts fit into one job. Once it has given a
	// wrong part, the same cells might do so again, and whole parts are fetched
	// (TestFalseAnswersOnlyWasteBytes).
	gapsOnly := p.draft != nil && o.compact && !t.heeds(p.draftFailed)
	if gapsOnly {
		count *= p.draft.saving(available)
	}

	q := query{tag: tagParts, payload: p.hash, root: m.root, parts: pick(available, start, count)}
	asked := setOf(q.parts)
	if gapsOnly {
		q = p.draft.narrow(q)
	}
	pf.jobs.assign(from.fetcher, &job{
		query: q, target: p, manifest: m, draft: p.draft, itemBytes: m.partBytes(),
		repeated: p.asked&asked != 0, fromOrigin: fromOrigin,
	})
	p.asked |= asked
	return asked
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
	justFound := pf.found.height == pf.seen.heights.last && pf.clock.now.Sub(pf.found.at) <= searchAfter
	if p.oversize || !justFound {
		return nil
	}
	announced := slices.ContainsFunc(t.peers, func(from *peer) bool {
		o := from.offer(p.hash)
		return o.complete || o.parts != 0
	})
	if announced {
		return nil
	}
	return pf.found.by
}

// fetchWhole asks one peer for the whole payload if there is no manifest, or if nobody delivers its
// parts. Only the payload's own hash is trusted then.
func (pf *payloadFetcher) fetchWhole(p *payload, t tier) {
	if wholeIsUnderWay(p, t) {
		return
	}
	s := &p.searches[t.standing]
	finder := pf.finder(p, t)
	best, score := pf.bestForWhole(p, t, finder)
	if best == nil && len(s.tried) > 0 {
		// The pass is over. The next asks the same peers again, since one may have the payload by then
		// (TestAPayloadThatNobodyAnnouncesIsFound).
		*s = search{passes: s.passes + 1, passedAt: pf.clock.now}
	}

	// With a manifest the parts get their time first. An oversize payload would be refused on arrival
	// (TestAnOversizePayloadIsNotFetched).
	announced := score == scoreAnnounced && p.manifest == nil && !p.oversize
	continued := best != nil && best.fetcher == finder
	// searchIsDue is called even without a peer to ask, because it schedules the turn of the next pass.
	due := announced || continued || pf.searchIsDue(p, t.standing)
	if !due || best == nil {
		return
	}
	if continued {
		pf.found = find{} // addItem sets it again if the peer has this payload too
	}
	s.tried = append(s.tried, best.id)
	repeated := pf.jobs.anyJob(t, func(j *job) bool { return j.target == p })
	pf.jobs.assign(best.fetcher, &job{
		query: query{tag: tagWhole, payload: p.hash}, target: p, itemBytes: pf.config.PayloadBytes, repeated: repeated,
	})
}

// wholeIsUnderWay reports whether a tier has to wait for a running request for the whole payload.
func wholeIsUnderWay(p *payload, t tier) bool {
	for _, from := range t.peers {
		j := from.fetcher.job
		if j == nil || j.target != p || j.tag != tagWhole || j.overdue {
			continue
		}
		// A request to a peer that has announced nothing is only a step in the search of that peer's
		// standing. Each standing has a search of its own.
		if j.announced || from.fetcher.standing == t.standing {
			return true
		}
	}
	return false
}

// bestForWhole returns the idle peer of a tier that is most likely to have the whole payload, and its
// score. It returns nil and -1 if no peer is left to ask in this pass.
func (pf *payloadFetcher) bestForWhole(p *payload, t tier, finder *fetcher) (best *peer, bestScore int) {
	tried := p.searches[t.standing].tried
	bestScore = -1
	for _, from := range t.peers {
		score := 0
		if from.offer(p.hash).complete {
			score = scoreAnnounced
		} else if from.fetcher == finder {
			score = scoreFinder
		}
		// A peer is asked once in each pass, unless it announces the payload. That exception is not for a
		// suspect, which could otherwise attract every request with false announcements.
		promising := score == scoreAnnounced && !pf.jobs.suspect(from.fetcher)
		if t.mayAsk(from) && score > bestScore && (promising || !slices.Contains(tried, from.id)) {
			best, bestScore = from, score
		}
	}
	return best, bestScore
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
	// A recipe from a worse standing may be false, and does not keep this tier from getting its own
	// (TestGuestsDoNotSpoilCompactBlocks).
	haveRecipe := t.heeds(p.recipeFrom)
	if pf.config.Mempool == nil || haveRecipe {
		return false
	}
	var supplier *fetcher
	for _, from := range t.peers {
		o, j := from.offer(p.hash), from.fetcher.job
		pushedByOrigin := o.recipe != nil && from.source.link.id == p.origin
		underWay := j != nil && j.tag == tagRecipe && j.manifest == p.manifest
		offered := o.compact && o.root == p.manifest.root
		switch {
		case pushedByOrigin: // it counts as trusted whatever the origin's standing, so no other replaces it
			from.source.edit(p.hash, func(o *offer) { o.recipe = nil })
			pf.payloads.rebuild(ctx, p, p.manifest, o.recipe, standingTrusted)
			return false
		case underWay:
			wait = wait || !j.overdue
		case offered && t.mayAsk(from) && pf.mayAskRecipe(from, p, t.peers):
			supplier = from.fetcher
		}
	}
	// A tier asks only once. If that peer is late or has no recipe, the parts wait for no other.
	if t.heeds(p.recipeAsked) || supplier == nil {
		return wait
	}
	p.recipeAsked |= t.set()
	pf.jobs.assign(supplier, &job{
		query: query{tag: tagRecipe, payload: p.hash, root: p.manifest.root}, target: p, manifest: p.manifest,
		itemBytes: p.manifest.size / 2, // an origin makes no recipe that saves less; see ownRecipe
	})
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
	case j.target.data == nil: // the whole payload, which is still missing
		if !j.announced { // a search has succeeded
			pf.found = find{by: f, at: pf.clock.now, height: pf.seen.heights.last}
		}
		pf.payloads.addWhole(j.target, item)
	}
}
