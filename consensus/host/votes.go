package host

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/stm"
)

// status derives the votes from the held facts, so that the host pays nothing unless somebody asks.
func (d *factDriver) status(tx *stm.Tx) Status {
	s := d.gossip.progress.Get(tx)
	set := d.members(tx)
	s.Waiting = cmp.Or(d.exchange.waiting.Get(tx), d.exchange.explainLack(tx), s.Waiting)
	s.Height = d.height(tx)
	if set == nil { // no runner has published them yet
		return s
	}
	s.SnapshotConflict = d.exchange.signed.conflict(tx, set)
	s.Warning = cmp.Or(s.Warning, s.SnapshotConflict)
	s.Rules = d.versions.status(tx)
	s.Quorum = d.traits.Quorum(set.Total())

	facts := d.gossip.facts.Get(tx)
	members, ownVote := d.votesInRound(set, facts, s.Round)
	s.Members = members
	s.Missing = nil
	// No votes are due while the rules are idle, and a protocol without facts shows none.
	if !s.Idle && len(d.family.kinds) > 0 {
		s.Missing = d.missingVoters(members, ownVote, facts, s.Round)
	}
	return s
}

// votesInRound returns each member with the steps that it has signed in a round. ownVote is the
// step of the last vote that this replica has broadcast there, or empty.
func (d *factDriver) votesInRound(
	set *consensus.Set, facts []*gate.Fact, round uint64,
) (members []MemberStatus, ownVote string) {
	for _, m := range set.Members() {
		members = append(members, memberStatus(m))
	}
	for _, f := range facts {
		if f.View.Round != round {
			continue
		}
		m := &members[f.Author]
		// In a DAG a member votes on each vertex of a round, so a step is listed only once.
		if d.family.shape.chained() || !slices.Contains(m.Votes, f.Step()) {
			m.Votes = append(m.Votes, f.Step())
		}
		// Not every member proposes, and the others' votes to an addressee need not come here.
		broadcastVote := len(f.Signed.Bodies) == 0 && f.Signed.To == ""
		if m.ID == d.config.Self && broadcastVote {
			ownVote = f.Step()
		}
	}
	return members, ownVote
}

// missingVoters returns Status.Missing for a result of votesInRound. A member is missing if it lacks
// the step of this replica's last vote in the round. Before the replica has broadcast one, a member
// is missing if it has said nothing in the round. Neither the replica itself nor a member that has
// reached a later round is missing.
func (d *factDriver) missingVoters(members []MemberStatus, ownVote string, facts []*gate.Fact, round uint64) []int {
	active := make([]bool, len(members))
	for _, f := range facts {
		ahead := f.View.Round > round
		// With slots, members take turns, so one is missing only after Limits.Rounds silent slots.
		tookRecentTurn := d.traits.Ticks && f.View.Round+uint64(d.config.Limits.Rounds) >= round
		if ahead || tookRecentTurn {
			active[f.Author] = true
		}
	}
	var missing []int
	for i, m := range members {
		if active[i] || m.ID == d.config.Self {
			continue
		}
		silent := len(m.Votes) == 0
		behind := ownVote != "" && !slices.Contains(m.Votes, ownVote)
		if silent || behind {
			missing = append(missing, i)
		}
	}
	return missing
}
