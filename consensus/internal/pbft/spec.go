package pbft

import (
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies. The searched models leave out the rules named by omit.
func Spec[P any](p *Protocol, f host.Family[P], shared func(P) *State, omit ...string) host.Spec[P] {
	states := func(members []P) []*State {
		all := make([]*State, len(members))
		for i, m := range members {
			all[i] = shared(m)
		}
		return all
	}
	n, moves := p.names, rule.Embed([]rule.Rule[[]*State]{moveOverdue()}, states)
	changed := func(tx *rule.Tx, members []P) bool {
		s := shared(members[0])
		return slices.ContainsFunc(s.quorums(tx, s.commits), func(v Vote) bool { return v.Timestamp > 1 })
	}
	spec := host.Spec[P]{
		SwitchInvariant: func(tx *rule.Tx, members []P) error { return safety(tx, states(members)) },

		Protocol: f, Delays: 3, Listed: p.listed(),
		Invariant: func(tx *rule.Tx, members []P) error { return invariant(tx, states(members)) },
		FaultyFacts: func(e host.Epoch, m host.Model[P]) []rule.FaultyFacts {
			a := adversary{Protocol: p, epoch: e, faulty: m.Faulty, heights: m.Heights, rounds: m.Rounds}
			a.list(1, Value{})
			return []rule.FaultyFacts{rule.MaySay(n.Proposals, a.proposals...), rule.MaySay(n.Prepares, a.prepares...), rule.MaySay(n.Reports, a.reports...)}
		},
	}
	if !p.byzantine {
		spec.SwitchInvariant = spec.Invariant // its safety needs one leader per round
		spec.Listed[n.Examine+"/sound"] = "a leader that can only crash proposes nothing else"
		spec.Listed[n.Prepare+"/not voted"] = "a leader that can only crash proposes once"
		spec.Listed["forget "+n.Prepares] = "(this mode has none)"
		spec.Delays, spec.Models = 2, []host.Model[P]{
			{Name: "two rounds", Members: 3, Weights: []consensus.Weight{2, 2, 2}, Heights: 1, Rounds: 1, Goal: changed, Omit: omit},
			{Name: "three heights, a slow host", Members: 3, Heights: 3, Rounds: 3, Crashes: 3, SlowHost: true, Moves: moves, Steps: 10_000},
		}
		return spec
	}
	spec.Models = []host.Model[P]{{
		Name:    "one round, an equivocating leader",
		Members: 4, Weights: []consensus.Weight{2, 2, 2, 2}, Faulty: []rule.Peer{0}, Heights: 1,
		Omit: append([]string{n.TimeOut, n.Reject, n.Complain, n.Join, n.Install}, omit...),
	}, {
		Name:    "a change to a Byzantine leader, one correct member silent",
		Members: 4, Faulty: []rule.Peer{1}, Heights: 1, Rounds: 1, Goal: changed, Omit: omit,
		Bound: func(tx *rule.Tx, members []P) bool { return shared(members[2]).silent(tx) },
	}, {
		Name:    "a change to a Byzantine leader",
		Members: 4, Faulty: []rule.Peer{1}, Heights: 1, Rounds: 1, Goal: changed, Omit: omit, Steps: 5_000, Long: true,
	}, {
		Name:    "four rounds, a Byzantine first leader, two crashes",
		Members: 4, Faulty: []rule.Peer{0}, Heights: 1, Rounds: 3, Crashes: 2, Goal: changed, Steps: 5_000,
	}, {
		Name:    "three heights, a Byzantine second leader, overdue requests, two crashes, a slow host",
		Members: 4, Faulty: []rule.Peer{1}, Heights: 3, Rounds: 1, Crashes: 2, SlowHost: true, Moves: moves, Steps: 5_000,
	}, {
		Name:    "four rounds, seven members, two Byzantine leaders",
		Members: 7, Faulty: []rule.Peer{0, 2}, Heights: 1, Rounds: 3, Crashes: 2, Goal: changed, Steps: 3_000, Long: true,
	}}
	return spec
}

func (p *Protocol) listed() map[string]string {
	const safe = "liveness: a complaint is always safe"
	n := p.names
	return map[string]string{
		n.TimeOut + "/no decision in time":     safe,
		n.Reject + "/invalid first proposal":   safe,
		n.Complain + "/another leader is late": safe,
		n.Join + "/f+1 complaints":             safe,
		n.Wake + "/for this round":             "economy: late work would make an empty body",
		n.Reject + "/not complained":           "a replica that does not vote would complain; models have none",
		n.Prepare + "/not complained":          "liveness: a censoring leader could outrun the complaints",
		"forget " + n.Complaints:               "(liveness: it is repeated after a restart)",
		"forget " + n.Reports:                  "(liveness: it is repeated after a restart; the position keeps its promise)",
	}
}

// silent reports whether the replica has taken no step in the first round.
func (s *State) silent(tx *rule.Tx) bool {
	at := s.Position(tx)
	return at.Round == 0 && s.MayComplain(tx) && s.candidate.Get(tx).Timestamp == 0 && s.maySign(tx, s.commits, at) && s.undecided(tx)
}

// moveOverdue lets a member's request become overdue.
func moveOverdue() rule.Rule[[]*State] {
	return rule.Upon("overdue",
		func(*rule.Tx, []*State) bool { return true },
		func(tx *rule.Tx, members []*State) {
			s := members[len(members)-1]
			tx.Inject(rule.Host, s.Epoch.Self, host.Overdue{Any: true})
		})
}

// adversary lists what Byzantine members may send. Their commits and complaints need no list.
type adversary struct {
	*Protocol
	epoch           host.Epoch
	faulty          []rule.Peer
	heights, rounds uint64

	proposals, prepares []rule.Fact[host.View, Value]
	reports             []rule.Fact[host.View, Vote]
}

// list adds the heights from one on. A Byzantine leader proposes two valid bodies, an invalid one,
// the last decided one, or any earlier value. Its accomplices prepare and report all of them.
func (a *adversary) list(height uint64, last Value) {
	var values []Value
	s := a.successionOf(a.epoch)
	for round := range a.rounds + 1 {
		at := host.View{Height: height, Round: round}
		a.listReports(at, values)
		v := s.value(s.current(last, at), last.Body, round, Nobody)
		leader, payloads := v.Leader, []byte{'a' + byte(v.Leader)}
		if slices.Contains(a.faulty, leader) {
			payloads = []byte{'x', 'y', host.InvalidPayload}
			if height > 1 {
				values = append(values, v)
			}
		}
		for i, payload := range payloads {
			v.Body = host.ModelBody(last.Body, round, payload)
			values = append(values, v)
			if i == 0 && height < a.heights {
				a.list(height+1, v)
			}
		}
		for _, author := range a.faulty {
			for _, v := range values {
				f := rule.Fact[host.View, Value]{Author: author, Slot: at, Value: v}
				a.prepares = append(a.prepares, f)
				if author == leader {
					a.proposals = append(a.proposals, f)
				}
			}
		}
	}
}

func (a *adversary) listReports(at host.View, earlier []Value) {
	if at.Round == 0 {
		return
	}
	for _, author := range a.faulty {
		a.reports = append(a.reports, rule.Fact[host.View, Vote]{Author: author, Slot: at})
		for _, v := range earlier {
			a.reports = append(a.reports, rule.Fact[host.View, Vote]{Author: author, Slot: at, Value: Vote{at.Round, v}})
		}
	}
}
