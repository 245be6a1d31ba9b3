package dag

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
)

// BatchState is what a replica knows of a vertex's batch.
type BatchState uint8

// A Stored batch is valid and has the size and any tick that its header states.
const (
	Unknown BatchState = iota
	Requested
	Stored
	Refused
)

// Vertex is a received header. Only an accepted one counts for rounds and decisions.
type Vertex struct {
	Ref
	Batch    chain.Hash
	Bytes    uint32
	Parents  []Ref // by author
	Version  uint32
	Tick     uint64
	State    BatchState
	Accepted bool

	Oversized bool // the batch exceeds what a weighted decision takes of this author and round
}

// NewVertex returns the vertex of a header.
func NewVertex(f Signed) Vertex {
	version, tick := f.Value.trailer()
	return Vertex{Ref: RefOf(f), Batch: f.Value.Batch, Bytes: f.Value.Bytes, Parents: f.Value.parents(), Version: version, Tick: tick}
}

// Vote returns the leader's vertex that v links to, or the zero Ref.
func (v *Vertex) Vote(slot Slot) Ref {
	i, found := slices.BinarySearchFunc(v.Parents, slot.Leader, func(r Ref, a rule.Peer) int { return cmp.Compare(r.Author, a) })
	if !found || v.Parents[i].Round != slot.Round {
		return Ref{}
	}
	return v.Parents[i]
}

// Graph is an immutable set of vertices, by round. An equivocator may have several in a round.
type Graph []layer

// layer is the sorted vertices of one round. It is never empty.
type layer []*Vertex

func (l layer) round() uint64 { return l[0].Round }

func (l layer) search(r Ref) (int, bool) {
	return slices.BinarySearchFunc(l, r, func(v *Vertex, r Ref) int { return v.compare(r) })
}

func (g Graph) search(round uint64) (int, bool) {
	return slices.BinarySearchFunc(g, round, func(l layer, round uint64) int { return cmp.Compare(l.round(), round) })
}

// Round returns the vertices of a round, by author.
func (g Graph) Round(round uint64) []*Vertex {
	if i, found := g.search(round); found {
		return g[i]
	}
	return nil
}

// Find returns a vertex, or nil.
func (g Graph) Find(r Ref) *Vertex {
	l := layer(g.Round(r.Round))
	if i, found := l.search(r); found {
		return l[i]
	}
	return nil
}

// acceptedBy returns an author's first accepted vertex in a round, or nil.
func (g Graph) acceptedBy(author rule.Peer, round uint64) *Vertex {
	for _, v := range g.Round(round) {
		if v.Author == author && v.Accepted {
			return v
		}
	}
	return nil
}

// below returns the rounds before a round.
func (g Graph) below(round uint64) Graph {
	i, _ := g.search(round)
	return g[:i]
}

// From returns the graph without the rounds before a round.
func (g Graph) From(round uint64) Graph { return g[len(g.below(round)):] }

// With returns the graph with v added or replaced.
func (g Graph) With(v Vertex) Graph {
	i, found := g.search(v.Round)
	if !found {
		return slices.Insert(slices.Clip(g), i, layer{&v})
	}
	g = slices.Clone(g)
	if k, found := g[i].search(v.Ref); found {
		g[i] = slices.Clone(g[i])
		g[i][k] = &v
	} else {
		g[i] = slices.Insert(slices.Clip(g[i]), k, &v)
	}
	return g
}

// After returns the graph without the vertices that are of no use after a commit.
func (g Graph) After(c Commit) (kept Graph) {
	old := g.below(c.Round)
	for _, l := range old {
		if l = slices.DeleteFunc(slices.Clone(l), func(v *Vertex) bool { return c.obsolete(v.Ref) }); len(l) > 0 {
			kept = append(kept, l)
		}
	}
	return append(kept, g[len(old):]...)
}

// walk returns the roots and the vertices that they reach by the links that follow allows.
func (g Graph) walk(roots []Ref, follow func(from, to Ref) bool) (reached []*Vertex) {
	seen := map[*Vertex]bool{nil: true}
	visit := func(r Ref) {
		if v := g.Find(r); !seen[v] {
			seen[v], reached = true, append(reached, v)
		}
	}
	for _, r := range roots {
		visit(r)
	}
	for i := 0; i < len(reached); i++ {
		for _, p := range reached[i].Parents {
			if follow(reached[i].Ref, p) {
				visit(p)
			}
		}
	}
	return reached
}

// parents returns each member's newest accepted vertex before a round.
func (g Graph) parents(round uint64, members int) []Ref {
	refs, open := make([]Ref, members), members
	for _, l := range slices.Backward(g.below(round)) {
		for _, v := range l {
			if v.Accepted && refs[v.Author].Round == 0 {
				refs[v.Author], open = v.Ref, open-1
			}
		}
		if open == 0 {
			break
		}
	}
	return slices.DeleteFunc(refs, func(r Ref) bool { return r.Round == 0 })
}
