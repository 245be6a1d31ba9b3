package adversary

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/stm"
)

// imitate makes the faulty member's vertices, since its replica cannot follow a DAG with forged ones. In
// some rounds the target gets a copy of its own vertex, and the others get a copy of one of theirs.
func (a *attack) imitate(from *node, m *message) {
	r := a.plan.round(m.view())
	camp := campaign.Set(1<<len(a.nodes) - 1)
	if a.plan.treatment(m.view(), step{m.Step, copied}).audience != everyone {
		camp &^= 1 << r.target.number
		if from == r.target {
			camp = 1 << from.number
		}
	}
	if r.imitated&camp != 0 {
		return
	}
	r.imitated |= camp
	for _, forged := range a.forge(a.imitation(m, a.staleBy)) {
		a.logf("faulty %d sends %v first: %v", forged.Author, camp&(1<<len(a.members)-1), forged)
		for _, to := range a.nodes {
			if to.honest() && camp.Has(to.number) {
				a.send(a.nodes[forged.Author], to, forged, 0)
			} else if to.honest() {
				a.send(a.nodes[forged.Author], to, forged, a.upTo(2*timeout))
			}
		}
	}
}

// verticesMin is how many vertices of correct members show what the protocol requires of one.
const verticesMin = 12

// checkDAG looks at a protocol whose correct members always link to a quorum of the round before. They
// must not build on a vertex that does not, since a path through it could miss a committed leader.
func (w *network) checkDAG(ctx context.Context) {
	n := w.slowest()
	if !w.traits.Merges || w.failure != nil || n.replica == nil {
		return
	}
	s, err := stm.Query(ctx, n.replica.Status)
	w.fail(err)
	byID, sound := map[chain.Hash]host.Vertex{}, 0
	for _, v := range s.DAG {
		byID[v.ID] = v
	}
	var finding error
	for _, v := range s.DAG {
		if w.faulty.Has(v.Member) {
			continue
		}
		if w.weaklyLinked(v, byID) {
			return
		}
		sound++
		for _, id := range v.Parents {
			if p := byID[id]; w.weaklyLinked(p, byID) {
				finding = fmt.Errorf("%w: member %d builds on the vertex of %d in round %d, which links to no quorum of the round before", ErrQuorum, v.Member, p.Member, p.Round)
			}
		}
	}
	if sound >= verticesMin {
		w.fail(finding)
	}
}

// weaklyLinked reports whether a vertex has parents, all are known, and those of the last round weigh too little.
func (w *network) weaklyLinked(v host.Vertex, byID map[chain.Hash]host.Vertex) bool {
	var authors campaign.Set
	for _, id := range v.Parents {
		if p, known := byID[id]; !known {
			return false
		} else if p.Round+1 == v.Round {
			authors |= 1 << p.Member
		}
	}
	var linked, total consensus.Weight
	for i, m := range w.members {
		total += m.Weight
		if authors.Has(i) {
			linked += m.Weight
		}
	}
	return len(v.Parents) > 0 && linked <= insufficient(w.traits, total)
}
