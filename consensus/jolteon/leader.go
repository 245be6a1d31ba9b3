package jolteon

import (
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/rule"
)

// schedule returns the member whose turn a round is, whatever its reputation.
type schedule func(e host.Epoch, round uint64) rule.Peer

// byWeight is round-robin if all weights are equal, and otherwise a predictable draw by weight.
// Unlike consensus.Rotation it has no state, so a replica can jump any number of rounds.
func byWeight(e host.Epoch, round uint64) rule.Peer {
	if leaders.Equal(e.Members) {
		return rule.Peer(e.Members.RoundRobin(round))
	}
	return leaders.Draw(e.Members, e.Seed, round)
}

// exclusions is the leader reputation: the members whose turns are skipped, latest failure first.
// It is part of each header, so replicas agree on it without any history. It is a string, which keeps
// headers comparable: in version 1 of the rules lastingTag and the members' names, and in version 0 one
// rune for each member.
type exclusions string

const (
	lastingTag        = "\xff" // begins no rune
	exclusionBytesMax = 3      // of a rune below consensus.MembersMax
	turnsPerPeriod    = 10     // of each member, between two resets of the reputation
)

// lasting reports whether a header is of version 1. All its descendants are too, in later epochs also.
func (x exclusions) lasting() bool { return strings.HasPrefix(string(x), lastingTag) }

// election names the leaders of an epoch. Safety does not depend on it.
type election struct {
	*protocol
	epoch    host.Epoch
	names    leaders.Names
	turns    *leaders.Sequence
	handover exclusions // of the block that has ended the epoch before, if they last
}

func (p *protocol) electionOf(e host.Epoch) *election {
	el := &election{protocol: p, epoch: e, names: leaders.NamesOf(e.Members), turns: leaders.NewSequence(e.Rotation, e.Applied+1)}
	if len(e.Handover) > 0 {
		path, _ := decodePath(e.Handover) // the host has verified it
		if len(path) > 0 && path[0].Excluded.lasting() {
			el.handover = path[0].Excluded
		}
	}
	return el
}

// reputation returns the members that a certified block excludes.
func (el *election) reputation(b block) (excluded []rule.Peer, lasting bool) {
	if b.Round == 0 {
		b.Excluded = el.handover
	}
	if b.Excluded.lasting() {
		return el.trim(el.names.Decode(string(b.Excluded[len(lastingTag):]))), true // the weights may have changed
	}
	for _, member := range b.Excluded {
		excluded = append(excluded, rule.Peer(member))
	}
	return excluded, false
}

// trim keeps the first distinct members that have less than a third of the weight together.
func (el *election) trim(members []rule.Peer) (kept []rule.Peer) {
	room := consensus.OneThird(el.epoch.Members.Total())
	for _, member := range members {
		if weight := el.epoch.Members.At(int(member)).Weight; weight < room && !slices.Contains(kept, member) {
			kept, room = append(kept, member), room-weight
		}
	}
	return kept
}

// placeOf returns a round's place in the schedule, and how many rounds before it reputations were last
// reset. In version 1 an epoch goes on from its first height, so that short epochs get through both. The
// extra round makes each period begin with another member.
func placeOf(e host.Epoch, round uint64, lasting bool) (turn, sinceReset uint64) {
	if lasting {
		round += e.First - 1
	}
	return round, round % uint64(turnsPerPeriod*e.Members.Len()+1)
}

// afterTimeout returns the leader of a round that follows a TC. Replicas may then differ in their highest
// QC, so the schedule alone decides.
func (s schedule) afterTimeout(e host.Epoch, round uint64, lasting bool) rule.Peer {
	turn, _ := placeOf(e, round, lasting)
	return s(e, turn)
}

// leader returns the member that may propose a child of parent in round. switched says that the child is of
// version 1 even if the parent is not.
//
// Reputation applies only if the parent is of the round before, which has at most one QC. Once stake has
// moved, such a round follows the host's rotation, which moving stake cannot steer. LeaderVotes cannot
// use that: the votes for a height would go to the same dead leader in every attempt.
func (el *election) leader(parent block, round uint64, switched bool) rule.Peer {
	e := el.epoch
	excluded, lasting := el.reputation(parent)
	if parent.Round+1 != round {
		return el.schedule.afterTimeout(e, round, lasting || switched)
	}
	if !lasting {
		return el.schedule.originalLeader(e, parent.Excluded, round)
	}
	turn, sinceReset := placeOf(e, round, true)
	member, rotates := rule.Peer(0), false
	if e.Number > 0 && el.variant != LeaderVotes {
		member, rotates = el.turns.At(parent.Height + 1)
	}
	if !rotates {
		member = el.schedule(e, turn)
	}
	if sinceReset > 0 && slices.Contains(excluded, member) {
		return leaders.Draw(e.Members, leaders.Derive(e.Seed, turn), 0, excluded...)
	}
	return member
}

// originalLeader is the leader after a QC in version 0, where an excluded member's turn goes to the next.
func (s schedule) originalLeader(e host.Epoch, excluded exclusions, round uint64) rule.Peer {
	member, n := s(e, round), e.Members.Len()
	_, sinceReset := placeOf(e, round, false)
	for i := 0; sinceReset > 0 && i < n && strings.ContainsRune(string(excluded), rune(member)); i++ {
		member = (member + 1) % rule.Peer(n)
	}
	return member
}

// child returns the only well-formed block with this parent, round, body and version.
func (el *election) child(parent block, round uint64, body chain.Hash, switched bool) block {
	return block{
		Round: round, Height: parent.Height + 1, Body: body,
		ParentRound: parent.Round, Parent: parent.ID(),
		Excluded: el.excluded(parent, round, switched),
	}
}

// wellFormed reports whether b is a child of parent under its own version.
func (el *election) wellFormed(parent, b block) bool {
	return b == el.child(parent, b.Round, b.Body, b.Excluded.lasting())
}

// excluded adds the leaders of the rounds that have failed since parent to its exclusions, and
// removes this round's leader. The result has less than a third of the weight.
func (el *election) excluded(parent block, round uint64, switched bool) exclusions {
	members, lasting := el.reputation(parent)
	lasting = lasting || switched
	_, sinceReset := placeOf(el.epoch, round, lasting)
	if round-parent.Round > sinceReset {
		members = nil
	}
	if firstFailed := parent.Round + 1; firstFailed < round {
		if el.variant == LeaderVotes && firstFailed+1 < round {
			firstFailed++ // a crashed leader also loses the votes for its predecessor
		}
		var failed []rule.Peer
		for r := round - 1; r >= firstFailed && round-r <= sinceReset; r-- {
			failed = append(failed, el.leader(parent, r, lasting))
		}
		proposer := el.leader(parent, round, lasting)
		members = el.trim(slices.DeleteFunc(append(failed, members...), func(m rule.Peer) bool { return m == proposer }))
	}
	if lasting {
		return exclusions(lastingTag + el.names.Encode(members...))
	}
	runes := make([]rune, len(members))
	for i, member := range members {
		runes[i] = rune(member)
	}
	return exclusions(runes)
}
