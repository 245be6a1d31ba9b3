package dagtest

import (
	"slices"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// Voters returns the voters in the notation of [Parse].
func Voters(s ruletest.Split) (names string) {
	for _, voter := range s.Voters {
		names += string('a' + rune(voter))
	}
	return names
}

// Thresholds returns the probes for the two-thirds thresholds that all DAG protocols have. deliver
// makes a header acceptable.
func Thresholds[P any](t *testing.T, f host.Family[P], deliver func(*Replica, dag.Signed)) ruletest.Probes {
	return ruletest.Probes{
		"links of a header": func(s ruletest.Split) bool {
			headers := Parse(Voters(s) + "; a")
			return dag.CheckHeader(s.Epoch(ruletest.Observer), headers[len(headers)-1]) == nil
		},
		"Advance": func(s ruletest.Split) bool {
			r := Start(t, f, s.Epoch(ruletest.Observer))
			for _, h := range Parse(Voters(s)) {
				deliver(r, h)
			}
			return r.Round == 2
		},
		"links without version 0": func(s ruletest.Split) bool { return omitsOthers(t, f, s, deliver) },
		"certificate": func(s ruletest.Split) bool {
			const commitPool = 1
			batch := ruletest.FirstBody()
			commit := dag.Commit{Height: 1, Leaders: []dag.Ref{{Round: 2}}, Batches: chain.HashOf(batch[:])}
			proof := canon.NewCodec(false, uint8(0), commit).Append(nil, commit) // a Commit is the third form of a proof
			return ruletest.Certifies(f, s, proof, commitPool, dag.CommitVote{Round: 2, Digest: chain.HashOf(proof)}, struct{}{})
		},
		"status": func(s ruletest.Split) bool { return s.Meets(f) },
	}
}

// omitsOthers reports whether a voter's second header after a change of members links only to the
// voters, if the others have made headers of version 0.
func omitsOthers[P any](t *testing.T, f host.Family[P], s ruletest.Split, deliver func(*Replica, dag.Signed)) bool {
	const self = 2
	e := s.Epoch(self)
	e.First, e.Version = 2, 1
	r := Start(t, f, e)
	r.Tick = 1
	for _, h := range Parse("abde") {
		if slices.Contains(s.Voters, h.Author) {
			h.Value = h.Value.WithTick(r.Tick)
		}
		deliver(r, h)
	}
	first, _ := r.Propose()
	deliver(r, first)
	second, ok := r.Propose() // without a quorum of the voters, it waits for its timer
	return ok && len(dag.NewVertex(second).Parents) == len(s.Voters)
}

// HasVotes reports whether a draft need not wait for more votes on a leader of round 1. The draft
// links to the voters, which link only to member 0.
func HasVotes[P any](f host.Family[P], shared func(P) *dag.State, s ruletest.Split, leader rule.Peer) bool {
	var g dag.Graph
	for _, h := range Parse("a;" + Voters(s) + "; a") {
		g = g.With(dag.NewVertex(h))
	}
	return ruletest.Holds(f, s.Epoch(ruletest.Observer), func(_ *rule.Tx, state P) bool {
		d := shared(state)
		return d.HasVotes(d.Committee, g, g.Round(3)[0], dag.Slot{Round: 1, Leader: leader})
	})
}
