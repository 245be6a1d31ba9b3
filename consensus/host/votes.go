package host

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/stm"
)

// status derives the votes from the held facts, so that the host pays nothing unless somebody asks.
// A member is missing if it lacks the step of this replica's last vote in the round. Before the
// replica has broadcast one, a member is missing if it has said nothing in the round. With
// Traits.Ticks members take turns, so one is missing if it has been silent for Limits.Rounds slots.
// Neither the replica itself nor a member that has reached a later round is missing.
func (d *factDriver) status(tx *stm.Tx) Status {
	s, set := d.gossip.progress.Get(tx), d.members(tx)
	s.Waiting = cmp.Or(d.exchange.waiting.Get(tx), s.Waiting)
	s.Height = d.height(tx)
	if set == nil {
		return s
	}
	s.Rules = d.versions.status(tx)
	s.Quorum = d.traits.Quorum(set.Total())
	s.Members = nil
	s.Missing = nil
	for _, m := range set.Members() {
		s.Members = append(s.Members, memberStatus(m))
	}
	awaited, active := "", make([]bool, set.Len())
	for _, f := range d.gossip.facts.Get(tx) {
		if f.View.Round > s.Round || d.traits.Ticks && f.View.Round+uint64(d.config.Limits.Rounds) >= s.Round {
			active[f.Author] = true
		}
		if f.View.Round != s.Round {
			continue
		}
		m := &s.Members[f.Author]
		if d.family.shape.chained() || !slices.Contains(m.Votes, f.Step()) { // in a DAG it votes on each vertex
			m.Votes = append(m.Votes, f.Step())
		}
		if m.ID == d.config.Self && len(f.Signed.Bodies) == 0 && f.Signed.To == "" {
			awaited = f.Step()
		}
	}
	if s.Idle || len(d.family.kinds) == 0 {
		return s
	}
	for i, m := range s.Members {
		if !active[i] && m.ID != d.config.Self && (len(m.Votes) == 0 || awaited != "" && !slices.Contains(m.Votes, awaited)) {
			s.Missing = append(s.Missing, i)
		}
	}
	return s
}
