package dag

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns the shared invariants and models of a family. shared is as for [Rules].
func Spec[P any](f host.Family[P], shared func(P) *State) host.Spec[P] {
	states := func(members []P) []*State {
		all := make([]*State, len(members))
		for i, m := range members {
			all[i] = shared(m)
		}
		return all
	}
	models := []host.Model[P]{
		{
			Name:    "one round, an equivocator with an invalid batch, a crash, only one member listens",
			Members: 4, Weights: []consensus.Weight{2, 2, 2, 2}, Faulty: []rule.Peer{1}, Rounds: 2, Crashes: 1, Turns: true,
			Goal:  func(tx *rule.Tx, ms []P) bool { return shared(ms[0]).Graph(tx).acceptedBy(2, 1) != nil },
			Bound: func(tx *rule.Tx, ms []P) bool { return onlyFirstListens(tx, states(ms)) },
		},
		{
			Name:    "nine rounds, a Byzantine first leader, a crash",
			Members: 4, Faulty: []rule.Peer{1}, Rounds: 9, Crashes: 1, Turns: true, Steps: 500,
		},
		{
			Name:    "seven rounds, a Byzantine second leader, two crashes, a slow host, rules in any order",
			Members: 4, Faulty: []rule.Peer{2}, Rounds: 7, Crashes: 2, SlowHost: true, Steps: 1500,
		},
		{
			Name:    "nine rounds, four correct members that overtake each other",
			Members: 4, Rounds: 9, SlowHost: true, Turns: true, Steps: 1500,
		},
		{
			Name:    "seven rounds, seven members, two Byzantine leaders in a row",
			Members: 7, Faulty: []rule.Peer{2, 3}, Rounds: 7, Crashes: 2, Turns: true, Steps: 2000, Long: true,
		},
	}
	for i, m := range models {
		if m.Steps > 0 && len(m.Faulty) > 0 {
			models[i].Moves = rule.Embed([]rule.Rule[[]*State]{moveForge(m.Faulty)}, states)
		}
	}
	return host.Spec[P]{
		Protocol:    f,
		Models:      models,
		Invariant:   func(tx *rule.Tx, members []P) error { return invariant(tx, states(members)) },
		FaultyFacts: func(_ host.Epoch, m host.Model[P]) []rule.FaultyFacts { return firstHeaders(m.Faulty) },
		Listed: map[string]string{
			"Build/ready or timed out":           "liveness: a header is always safe, but may miss the leaders",
			"WakeOnHeader/a header of the round": "economy: an idle network would make empty rounds",
			"Advance/restricted jump":            "liveness: see TestFreeRoundJumpsStopCommits",
			"Advance/not waiting for the host":   "safety: walks can miss it; see TestRoundWaitsForItsBatch",
			"Learn/not committed":                "safety: walks can miss it; see TestOldDecisionIsIgnored",
			"forget commit":                      "(liveness: the vote is repeated after a restart)",
		},
	}
}

// onlyFirstListens keeps the headers of others from all members but the first.
func onlyFirstListens(tx *rule.Tx, members []*State) bool {
	return !slices.ContainsFunc(members[1:], func(s *State) bool {
		return len(s.near(tx, func(v *Vertex) bool { return v.Author != s.Epoch.Self })) > 0
	})
}

func forged(author rule.Peer, round uint64, payload byte, parents []Ref) Signed {
	return Signed{Author: author, Slot: round, Value: NewHeader(host.ModelBody(chain.Hash{}, round, payload), 0, parents)}
}

// firstHeaders gives each Byzantine member two valid headers and an invalid one in round 1.
func firstHeaders(faulty []rule.Peer) []rule.FaultyFacts {
	var headers []Signed
	for _, author := range faulty {
		for _, payload := range []byte{'x', 'y', host.InvalidPayload} {
			headers = append(headers, forged(author, 1, payload, nil))
		}
	}
	return []rule.FaultyFacts{rule.MaySay("header", headers...)}
}

// moveForge makes the later Byzantine headers, which cannot be listed because they name the digests
// of correct ones. Each has the parents that some member could choose, or all of them but one.
func moveForge(faulty []rule.Peer) rule.Rule[[]*State] {
	return rule.For("forge",
		func(tx *rule.Tx, members []*State) (headers []Signed) {
			for _, s := range members {
				round := s.top.Get(tx) + 1
				all := s.Graph(tx).parents(round, len(s.weights))
				for omitted := range len(all) + 1 {
					for _, author := range faulty {
						f := forged(author, round, 'x'+byte(omitted%2), slices.Concat(all[:omitted], all[min(omitted+1, len(all)):]))
						if CheckHeader(s.Epoch, f) == nil {
							headers = append(headers, f)
						}
					}
				}
			}
			return headers
		},
		func(*rule.Tx, []*State, Signed) bool { return true },
		func(tx *rule.Tx, _ []*State, f Signed) { tx.Inject(f.Author, rule.All, f) })
}
