package mysticeti

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/rule"
)

// position is the slot of a claim: the round and the author of a block.
type position struct {
	Round  uint64
	Author rule.Peer
}

func positionOf(r dag.Ref) position { return position{r.Round, r.Author} }

// dispute is a position of which the replica has received two blocks.
type dispute struct {
	First   dag.Ref
	Claimed bool
}

// A pool holds two values of each member in a position, and others only if a correct member has them.
const claimsPerMember = 2

func claimKind() *host.FactKind[position, chain.Hash] {
	return host.Facts("claim", host.Admission[position, chain.Hash]{
		View:     func(at position) host.View { return host.View{Round: at.Round} },
		FactsMax: func(members, _ int) int { return claimsPerMember * members },
	})
}

// echoKind leaves room for one more offender, whose echoes may arrive before the evidence.
func echoKind() *host.FactKind[dag.Ref, struct{}] {
	return host.Facts("echo", host.Admission[dag.Ref, struct{}]{
		View:     func(r dag.Ref) host.View { return host.View{Round: r.Round} },
		FactsMax: func(members, offenders int) int { return claimsPerMember * members * (offenders + 1) },
	})
}

// noteBlock records the first block of a position, or the dispute. After a restart the host replays
// the blocks in their order, so the first stays the same.
func (s *state) noteBlock(tx *rule.Tx, r dag.Ref) {
	firsts, disputes := s.firsts.Get(tx), s.disputes.Get(tx)
	round := firsts.Round(r.Round)
	switch i := slices.IndexFunc(round, func(v *dag.Vertex) bool { return v.Author == r.Author }); {
	case r.Round < s.floor.Get(tx):
	case i < 0:
		s.firsts.Set(tx, firsts.With(dag.Vertex{Ref: r}))
	case round[i].Ref != r && !slices.ContainsFunc(disputes, func(d dispute) bool { return d.First == round[i].Ref }):
		s.disputes.Set(tx, append(slices.Clip(disputes), dispute{First: round[i].Ref}))
	}
}

// forgetDisputes waits for the floor of a logged decision. Until there is one, the others may need
// this member's claims and echoes for blocks that have left its graph.
func (s *state) forgetDisputes(tx *rule.Tx, floor uint64) {
	s.floor.Set(tx, floor)
	s.claims.Floor(tx, position{Round: floor})
	s.echoes.Floor(tx, dag.Ref{Round: floor})
	s.firsts.Set(tx, s.firsts.Get(tx).From(floor))
	s.disputes.Set(tx, slices.DeleteFunc(slices.Clone(s.disputes.Get(tx)), func(d dispute) bool { return d.First.Round < floor }))
}

// obtainable reports whether every correct member will admit and accept a block, if it is valid. One
// that has received another block first will get this one too, and all will then echo the claim.
func (s *state) obtainable(tx *rule.Tx, r dag.Ref) bool {
	return s.firsts.Get(tx).Find(r) != nil || s.echoes.Weight(tx, r, struct{}{}) >= s.dag.Quorum
}

// openDisputes returns those in which the replica takes part.
func openDisputes(tx *rule.Tx, s *state) (open []dispute) {
	for _, d := range s.disputes.Get(tx) {
		if s.dag.Epoch.Voting() && d.First.Round <= s.dag.LastNear(tx) {
			open = append(open, d)
		}
	}
	return open
}

// ruleClaim names the block that the member may have linked to before it knew of a rival. The
// original has no such rule: it holds any number of blocks.
func ruleClaim() rule.Rule[*state] {
	return rule.For("Claim", openDisputes,
		func(tx *rule.Tx, _ *state, d dispute) bool { return tx.Given("once", !d.Claimed) },
		func(tx *rule.Tx, s *state, d dispute) {
			disputes := slices.Clone(s.disputes.Get(tx))
			disputes[slices.Index(disputes, d)].Claimed = true
			s.disputes.Set(tx, disputes)
			if _, restored := s.claims.Own(tx, positionOf(d.First)); !restored {
				s.claims.Say(tx, positionOf(d.First), d.First.Digest)
			}
		})
}

// ruleEcho vouches for a claimed block. A claim alone would not do: a Byzantine member could use up
// its allowance with other claims at each replica, whereas a quorum of echoes convinces all of them.
func ruleEcho() rule.Rule[*state] {
	return rule.For("Echo",
		func(tx *rule.Tx, s *state) (claimed []dag.Ref) {
			for _, d := range openDisputes(tx, s) {
				for _, digest := range s.claims.Values(tx, positionOf(d.First)) {
					claimed = append(claimed, dag.Ref{Round: d.First.Round, Author: d.First.Author, Digest: digest})
				}
			}
			return claimed
		},
		func(tx *rule.Tx, s *state, r dag.Ref) bool {
			_, echoed := s.echoes.Own(tx, r)
			return tx.Given("once", !echoed)
		},
		func(tx *rule.Tx, s *state, r dag.Ref) { s.echoes.Say(tx, r, struct{}{}) })
}
