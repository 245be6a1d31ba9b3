package bullshark

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	dag   *dag.State
	votes *rule.Pool[position, chain.Hash] // for the digests of headers
}

func shared(s *state) *dag.State { return s.dag }

// position is the slot of a vote: the round and the author of a header.
type position struct {
	Round  uint64
	Author rule.Peer
}

func positionOf(v *dag.Vertex) position { return position{v.Round, v.Author} }

func checkVote(e host.Epoch, f rule.Fact[position, chain.Hash]) error {
	if f.Slot.Author >= rule.Peer(e.Members.Len()) {
		return fmt.Errorf("bullshark: a vote on a header of member %d, and there are %d", f.Slot.Author, e.Members.Len())
	}
	return nil
}

func shape() dag.Shape {
	return dag.Shape{Name: "bullshark", Period: 2, Leaders: 1, Wave: 2, Jump: 2, Depth: 8, Supports: linksToAnchor, HasVotes: hasVotes}
}

// Protocol returns Bullshark. Its name is "bullshark".
//
//go:noinline
func Protocol() host.Family[*State] { return opaque.Family[State](family()) }

func family() host.Family[*state] {
	vote := host.Facts("vote", host.Admission[position, chain.Hash]{
		View:     func(at position) host.View { return host.View{Round: at.Round} },
		Check:    checkVote,
		FactsMax: func(members, _ int) int { return 2 * members }, // on each header a vote, and one as evidence
	})
	s := shape()
	s.Vouchers = func(r dag.Ref) host.Citation { return vote.Cite(position{r.Round, r.Author}, r.Digest) }
	p := dag.New(s)
	return dag.Family(p, shared, func(e host.Epoch) rule.Table[*state] {
		return rule.Table[*state]{
			Name: p.Name,
			New: func(space *rule.Space) *state {
				s := &state{p.NewState(space, e), vote.Pool(space, e)}
				s.dag.OnPrune = func(tx *rule.Tx, floor uint64) { s.votes.Floor(tx, position{Round: floor}) }
				return s
			},
			Rules: dag.Rules(shared, ruleVote(), ruleCertificate(), ruleCommitAnchor(), ruleOrderAnchors()),
		}
	}, vote)
}
