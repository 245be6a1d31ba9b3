package mempool

import (
	"cmp"
	"slices"
)

// groups are pending transactions by what they depend on: two that share a part of the state are in one group, directly or through others. What changes some
// parts can only matter to their groups. Private to the sync task.
type groups[X any] struct {
	of    map[string]*group[X] // by part
	whole bool                 // one depends on all of the state: there is one group, and nothing to tell apart
	timed bool                 // one has Traits.RecheckFrom
}

type group[X any] struct {
	slots []slot[X]
	parts []string
}

// add puts a transaction into its group, and makes one of all that it connects. The larger one stays, so that it costs a logarithm on average. Groups are
// never split: what has left one leaves it when the group is taken.
func (g *groups[X]) add(s slot[X]) {
	into := &group[X]{}
	g.whole = g.whole || len(s.traits.Parts) == 0
	g.timed = g.timed || s.traits.RecheckFrom > 0
	for _, p := range s.traits.Parts {
		if from := g.of[p]; from != nil && from != into {
			into = g.join(into, from)
		}
	}
	into.slots = append(into.slots, s)
	for _, p := range s.traits.Parts {
		if g.of[p] == nil {
			g.of[p], into.parts = into, append(into.parts, p)
		}
	}
}

func (g *groups[X]) join(a, b *group[X]) *group[X] {
	if len(a.slots)+len(a.parts) < len(b.slots)+len(b.parts) {
		a, b = b, a
	}
	for _, p := range b.parts {
		g.of[p] = a
	}
	a.slots, a.parts = append(a.slots, b.slots...), append(a.parts, b.parts...)
	return a
}

// near are the transactions, in their order, and the parts of all groups that some parts belong to; those parts too.
func (g *groups[X]) near(parts []string) (slots []slot[X], all []string) {
	seen := map[*group[X]]bool{nil: true}
	for _, p := range parts {
		of := g.of[p]
		if of == nil {
			all = append(all, p)
		}
		if !seen[of] {
			seen[of] = true
			slots, all = append(slots, of.slots...), append(all, of.parts...)
		}
	}
	slices.SortFunc(slots, func(a, b slot[X]) int { return cmp.Compare(a.ticket, b.ticket) })
	return slots, all
}

// drop forgets the groups that some parts belong to.
func (g *groups[X]) drop(parts []string) {
	for _, p := range parts {
		delete(g.of, p)
	}
}
