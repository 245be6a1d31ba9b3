package gate

import (
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/consensus"
)

// Thresholds are the weights that follow from a protocol's fault assumption.
type Thresholds struct {
	Quorum  consensus.Weight // suffices for progress
	Witness consensus.Weight // includes a correct member
	Backing consensus.Weight // must have signed a value before an equivocator may add it as its third
}

// Config describes an epoch at its start.
type Config struct {
	Epoch, Applied uint64
	Members        *consensus.Set
	Thresholds     Thresholds
	Pools          int
	Rounds         uint64 // admitted beyond the current one
	Clocked        bool   // rounds are slots of a clock
}

// Gate holds the admitted facts of an epoch.
type Gate struct {
	Window
	members    *consensus.Set
	thresholds Thresholds
	offenders  map[int]bool

	held      []*Fact // append-only between prunings, since queries share it
	changed   bool    // since the last TakeChanged
	proposals []*Fact
	views     map[poolView]*viewFacts
	backers   map[Citation][]*Fact
	byAuthor  map[int][]*Fact // of the pools with Kind.Conflict
}

type poolView struct {
	pool int
	View
}

type viewFacts struct {
	byAuthor map[int][]*Fact
	spoken   *consensus.Tally[bool]
}

const (
	// SlotValuesMax is how many values of one author in one slot are admitted: the second is the
	// evidence. A quorum may depend on a further one, which is admitted with Thresholds.Backing.
	SlotValuesMax = 2
	// viewFactsMax is the default of Kind.FactsMax.
	viewFactsMax = 256
)

// New returns an empty gate.
func New(c Config) *Gate {
	return &Gate{
		Window:  Window{epoch: c.Epoch, applied: c.Applied, rounds: c.Rounds, floors: make([]View, c.Pools), clocked: c.Clocked, moved: true},
		members: c.Members, thresholds: c.Thresholds, offenders: map[int]bool{}, changed: true,
		views: map[poolView]*viewFacts{}, backers: map[Citation][]*Fact{}, byAuthor: map[int][]*Fact{},
	}
}

// Held returns all facts, oldest first. Later changes of the gate do not affect the result.
func (g *Gate) Held() []*Fact { return g.held }

// TakeChanged reports whether Held may have changed since the last call.
func (g *Gate) TakeChanged() (changed bool) {
	changed, g.changed = g.changed, false
	return changed
}

// Proposals returns the held facts for which Proposes is true, oldest first.
func (g *Gate) Proposals() []*Fact { return g.proposals }

// Cited returns the held facts that a citation refers to.
func (g *Gate) Cited(c Citation) []*Fact { return g.backers[c] }

// Siblings returns the held facts of f's author in f's pool and view.
func (g *Gate) Siblings(f *Fact) []*Fact {
	if v := g.views[poolView{f.Pool, f.View}]; v != nil {
		return v.byAuthor[f.Author]
	}
	return nil
}

// Find returns the held fact that says the same as f, or nil.
func (g *Gate) Find(f *Fact) *Fact {
	for _, held := range g.Siblings(f) {
		if held.slot == f.slot && held.value == f.value {
			return held
		}
	}
	return nil
}

// Wants reports whether f is unknown and within its author's allowance.
func (g *Gate) Wants(f *Fact) bool {
	if g.Find(f) != nil {
		return false
	}
	siblings, values := g.Siblings(f), 0
	for _, held := range siblings {
		if held.slot == f.slot {
			values++
		}
	}
	factsMax := viewFactsMax
	if f.Kind.FactsMax != nil {
		factsMax = f.Kind.FactsMax(g.members.Len(), len(g.offenders))
	}
	switch {
	case len(siblings) < factsMax && values < SlotValuesMax:
		return true
	case f.Kind.Votes != nil:
		return g.backing(f.Kind.Votes(f.Fact)) >= g.thresholds.Quorum
	}
	return g.backing(f.Citation()) >= g.thresholds.Backing
}

// backing returns the weight of the authors of the cited facts.
func (g *Gate) backing(c Citation) (sum consensus.Weight) {
	for _, held := range g.backers[c] {
		sum += g.members.At(held.Author).Weight
	}
	return sum
}

// Add holds a verified fact that is neither known nor outdated.
func (g *Gate) Add(f *Fact) {
	key := poolView{f.Pool, f.View}
	v := g.views[key]
	if v == nil {
		v = &viewFacts{map[int][]*Fact{}, consensus.NewTally[bool](g.members)}
		g.views[key] = v
	}
	v.byAuthor[f.Author] = append(v.byAuthor[f.Author], f)
	g.backers[f.Citation()] = append(g.backers[f.Citation()], f)
	g.held, g.changed = append(g.held, f), true
	if f.Proposes() {
		g.proposals = append(g.proposals, f)
	}
	if f.Kind.Conflict != nil {
		g.byAuthor[f.Author] = append(g.byAuthor[f.Author], f)
	}
	v.spoken.Add(f.Author, true)
	if v.spoken.Any() >= g.thresholds.Witness {
		g.Reach(f.View) // a correct member is there
	}
}

// Widen makes Held list a fact for all members that so far had one addressee.
func (g *Gate) Widen(f *Fact) {
	if i := slices.Index(g.held, f); i >= 0 {
		widened := *f
		widened.Signed.To = ""
		g.held, g.changed = slices.Clone(g.held), true
		g.held[i] = &widened
	}
}

// Rival returns a held fact that conflicts with f, or nil.
func (g *Gate) Rival(f *Fact) *Fact {
	others := g.Siblings(f)
	if f.Kind.Conflict != nil {
		others = g.byAuthor[f.Author]
	}
	for _, other := range others {
		if Conflicting(other, f) {
			return other
		}
	}
	return nil
}

// AddOffender counts a member for Kind.FactsMax, and reports whether this is its first offence.
func (g *Gate) AddOffender(member int) (first bool) {
	first, g.offenders[member] = !g.offenders[member], true
	return first
}

// SetFloors forgets the facts below the floor of each pool.
func (g *Gate) SetFloors(floors []View) {
	g.floors, g.moved = floors, g.moved || g.catchingUp
	g.prune()
}

// Advance forgets the facts up to an applied height, and begins the next one at round 0.
func (g *Gate) Advance(applied uint64) {
	g.applied, g.heightRound, g.moved = applied, 0, true
	g.prune()
}

func (g *Gate) prune() {
	g.held, g.changed = slices.DeleteFunc(slices.Clone(g.held), g.Outdated), true
	g.proposals = slices.DeleteFunc(g.proposals, g.Outdated)
	for author, facts := range g.byAuthor {
		g.byAuthor[author] = slices.DeleteFunc(facts, g.Outdated)
	}
	maps.DeleteFunc(g.views, func(v poolView, _ *viewFacts) bool { return g.past(v) })
	maps.DeleteFunc(g.backers, func(_ Citation, facts []*Fact) bool { return g.Outdated(facts[0]) })
}

// Clear forgets all facts, at the end of the epoch.
func (g *Gate) Clear() {
	g.held, g.proposals, g.changed = nil, nil, true
	clear(g.views)
	clear(g.backers)
	clear(g.byAuthor)
}

// Check returns an error if an invariant is broken.
func (g *Gate) Check() error {
	byView, byCitation := 0, 0
	for _, v := range g.views {
		for _, facts := range v.byAuthor {
			byView += len(facts)
		}
	}
	for _, facts := range g.backers {
		byCitation += len(facts)
		for _, f := range facts {
			if g.Outdated(f) || g.Find(f) != f {
				return fmt.Errorf("gate: %v is outdated, held twice or missing from its view", f)
			}
		}
	}
	if byView != len(g.held) || byCitation != len(g.held) {
		return fmt.Errorf("gate: %d facts are held, %d are listed by view and %d by citation", len(g.held), byView, byCitation)
	}
	return nil
}
