package transport

import (
	"bytes"
	"context"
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
func (ps *payloadSet) ownRecipe(ctx context.Context, p *payload) *recipe {
	if ps.config.Mempool == nil {
		return nil
	}
	c := newRecipe(p.hash, p.data, ps.config.Mempool.Transactions(ctx, p.data))
	if len(c.record) > len(p.data)/max(2, len(ps.peers.all)/recipeCopiesMax) {
		return nil
	}
	return c
}

// pushable returns the record of a payload's recipe if it may go out among the votes, or nil.
func (ps *payloadSet) pushable(p *payload) []byte {
	if p.recipe == nil || len(p.recipe.record) > min(ps.config.voteRecordBytes(), chunkBytes) {
		return nil
	}
	return p.recipe.record
}

// rebuild adds the parts that the mempool supplies whole, and keeps the others as a draft. A recipe
// replaces one from a worse standing, which may be false.
func (ps *payloadSet) rebuild(ctx context.Context, p *payload, m *manifest, c *recipe, from standing) {
	if p.manifest != m || p.data != nil || from.heeds(p.recipeFrom) || c.payload != p.hash || c.size != m.size || len(c.record) > m.size/2 {
		return
	}
	p.recipeFrom |= from.set()
	if p.recipe != nil && bytes.Equal(p.recipe.record, c.record) {
		return
	}
	d := newDraft(m, c, ps.config.Mempool.Pending(ctx))
	p.recipe, p.draft = c, d
	p.draftFailed = 0
	ps.partsChanged(p)
	for i, part := range d.parts {
		if d.gaps[i] == 0 {
			ps.addRebuilt(p, m, byte(i), part, from)
		}
	}
}

// addCells completes a job's next part of the draft.
func (ps *payloadSet) addCells(j *job, cells []byte) {
	p := j.target
	i := j.parts[j.received]
	if p.manifest != j.manifest || p.draft != j.draft || p.have&(1<<i) != 0 {
		return
	}
	ps.addRebuilt(p, j.manifest, i, p.draft.fill(i, cells), j.standing)
	j.verified = p.have&(1<<i) != 0
}

// addRebuilt adds a part of the draft if it is right. Otherwise nobody can be blamed, because the cause
// may be the recipe, the cells or a collision of short IDs, and the tiers that heed the sender fetch whole parts.
func (ps *payloadSet) addRebuilt(p *payload, m *manifest, i byte, part []byte, from standing) {
	if m.matches(int(i), part) {
		ps.addPart(p, m, i, part, from)
	} else {
		p.draftFailed |= from.set()
	}
}
