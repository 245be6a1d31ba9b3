package transport

import (
	"bytes"
	"context"
	"slices"
)

// recipeCopiesMax bounds what an origin spends on the recipes for all its peers, in copies of the
// payload. Beyond it, relayed parts arrive sooner.
const recipeCopiesMax = 4

// compactState is what a payload has for being rebuilt from the mempool. It ends with the manifest.
type compactState struct {
	recipe      *recipe     // has the manifest's size
	recipeFrom  standingSet // those that have sent one
	recipeAsked standingSet // only one peer of a tier is asked
	draft       *draft      // nil once the payload is complete
	draftFailed standingSet // those whose recipe or cells have made a wrong part
}

// ownRecipe returns the recipe of a payload of this replica's, or nil if it would save too little.
func (g *gossip) ownRecipe(ctx context.Context, p *payload) *recipe {
	if g.Mempool == nil {
		return nil
	}
	c := newRecipe(p.hash, p.data, g.Mempool.Transactions(ctx, p.data))
	if len(c.record) > len(p.data)/max(2, len(g.peers)/recipeCopiesMax) {
		return nil
	}
	return c
}

// pushable returns the record of a payload's recipe if it may go out among the votes, or nil.
func (g *gossip) pushable(p *payload) []byte {
	if p.recipe == nil || len(p.recipe.record) > min(g.voteRecordBytes(), chunkBytes) {
		return nil
	}
	return p.recipe.record
}

// fetchRecipe takes the recipe that the origin has pushed, or asks one peer for it. It reports
// whether the parts should wait for that.
func (g *gossip) fetchRecipe(ctx context.Context, p *payload, t tier) (wait bool) {
	if g.Mempool == nil || t.heeds(p.recipeFrom) {
		return false
	}
	var idle *fetcher
	for _, from := range t.peers {
		switch o, j := from.offer(p.hash), from.fetcher.job; {
		case o.recipe != nil && from.source.link.id == p.origin:
			from.source.edit(p.hash, func(o *offer) { o.recipe = nil })
			g.rebuild(ctx, p, p.manifest, o.recipe, standingTrusted)
			return false
		case j != nil && j.tag == tagRecipe && j.manifest == p.manifest:
			wait = wait || !j.overdue
		case t.mayAsk(from) && o.compact && o.root == p.manifest.root && g.mayAskRecipe(from, p, t.peers):
			idle = from.fetcher
		}
	}
	if t.heeds(p.recipeAsked) || idle == nil {
		return wait
	}
	p.recipeAsked |= t.set()
	g.assign(idle, &job{query: query{tag: tagRecipe, payload: p.hash, root: p.manifest.root}, target: p, manifest: p.manifest, itemBytes: p.manifest.size / 2})
	return true
}

// mayAskRecipe reports whether the parts may wait for a peer's recipe. A suspect must not hold up
// the parts that others offer.
func (g *gossip) mayAskRecipe(from *peer, p *payload, suppliers []*peer) bool {
	return !g.suspect(from.fetcher) || !slices.ContainsFunc(suppliers, func(other *peer) bool {
		return !g.suspect(other.fetcher) && other.offer(p.hash).root == p.manifest.root
	})
}

// rebuild adds the parts that the mempool supplies whole, and keeps the others as a draft. A recipe
// replaces one from a worse standing, which may be false.
func (g *gossip) rebuild(ctx context.Context, p *payload, m *manifest, c *recipe, from standing) {
	if p.manifest != m || p.data != nil || from.heeds(p.recipeFrom) || c.payload != p.hash || c.size != m.size || len(c.record) > m.size/2 {
		return
	}
	p.recipeFrom |= from.set()
	if p.recipe != nil && bytes.Equal(p.recipe.record, c.record) {
		return
	}
	d := newDraft(m, c, g.Mempool.Pending(ctx))
	p.recipe, p.draft = c, d
	p.draftFailed = 0
	g.partsChanged(p)
	for i, part := range d.parts {
		if d.gaps[i] == 0 {
			g.addRebuilt(p, m, byte(i), part, from)
		}
	}
}

// addCells completes a job's next part of the draft.
func (g *gossip) addCells(j *job, cells []byte) {
	p := j.target
	i := j.parts[j.received]
	if p.manifest != j.manifest || p.draft != j.draft || p.have&(1<<i) != 0 {
		return
	}
	g.addRebuilt(p, j.manifest, i, p.draft.fill(i, cells), j.standing)
	j.verified = p.have&(1<<i) != 0
}

// addRebuilt adds a part of the draft if it is right. Otherwise nobody can be blamed, because the cause
// may be the recipe, the cells or a collision of short IDs, and the tiers that heed the sender fetch whole parts.
func (g *gossip) addRebuilt(p *payload, m *manifest, i byte, part []byte, from standing) {
	if m.matches(int(i), part) {
		g.addPart(p, m, i, part, from)
	} else {
		p.draftFailed |= from.set()
	}
}
