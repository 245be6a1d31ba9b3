package service

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/service/internal/wire"
)

const membersMax = replog.MembersMax

// Member is a replica of the cluster.
type Member struct {
	ID      ID     `json:"id"`
	Address string `json:"address"`
	Learner bool   `json:"learner"` // it applies commands and serves clients, but does not vote
}

// MemberChange is a change of the members. Add and Remove together replace one.
type MemberChange struct {
	// Addresses of replicas that run with Config.Join. A new voter is a learner until it has caught
	// up. For a present member, this sets its address and its role.
	Add         []string `json:"add,omitempty"`
	AddLearners []string `json:"add_learners,omitempty"`

	Promote []ID `json:"promote,omitempty"`
	Demote  []ID `json:"demote,omitempty"`
	Remove  []ID `json:"remove,omitempty"`
}

// parsedChange is a MemberChange with its addresses read and its lists sorted. It is stored in blocks.
type parsedChange struct {
	Add                     []Member
	Promote, Demote, Remove []ID
}

func (parse addressParser) change(raw []byte) (parsedChange, error) {
	var c MemberChange
	if err := json.Unmarshal(raw, &c); err != nil {
		return parsedChange{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if n := len(c.Add) + len(c.AddLearners) + len(c.Promote) + len(c.Demote) + len(c.Remove); n == 0 || n > membersMax {
		return parsedChange{}, fmt.Errorf("%w: the change names %d members, it must name 1 to %d", ErrInvalid, n, membersMax)
	}
	added, err := parse.all(slices.Concat(c.Add, c.AddLearners))
	if err != nil {
		return parsedChange{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	p := parsedChange{slices.Concat(membersAt(added[:len(c.Add)], false), membersAt(added[len(c.Add):], true)), c.Promote, c.Demote, c.Remove}
	sortMembers(p.Add)
	slices.Sort(p.Promote)
	slices.Sort(p.Demote)
	slices.Sort(p.Remove)
	return p, nil
}

// after returns the members once the change is done.
func (c parsedChange) after(members []Member) []Member {
	replaced := slices.Concat(idsOf(c.Add), c.Remove)
	next := append(slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return slices.Contains(replaced, m.ID) }), c.Add...)
	for i, m := range next {
		next[i].Learner = slices.Contains(c.Demote, m.ID) || m.Learner && !slices.Contains(c.Promote, m.ID)
	}
	sortMembers(next)
	return next
}

func (c parsedChange) done(members []Member) bool {
	absent := func(id ID) bool { return !hasMember(members, id) }
	if slices.ContainsFunc(slices.Concat(c.Promote, c.Demote), absent) { // another change has removed it
		return false
	}
	return len(members) > 0 && slices.Equal(c.after(members), members)
}

// sinceName returns the Name of a wire.Change whose call began at a roster.nextRevision. The attempts of one call
// may be minutes apart, and without it a later one would bring back a member that was removed in between.
func sinceName(revision uint64) string { return strconv.FormatUint(revision, 10) }

// sinceOf reverses sinceName. It returns 0, which sets no condition, if v0.9.0 has made or begun the call.
func sinceOf(request wire.Request) uint64 {
	revision, _ := strconv.ParseUint(request.Name, 10, 64)
	return revision
}

func membersAt(addresses []address, learner bool) (members []Member) {
	for _, a := range addresses {
		members = append(members, Member{a.id, a.text, learner})
	}
	return members
}

func sortMembers(members []Member) {
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
}

func findMember(members []Member, id ID) (Member, bool) {
	if i := slices.IndexFunc(members, func(m Member) bool { return m.ID == id }); i >= 0 {
		return members[i], true
	}
	return Member{}, false
}

func hasMember(members []Member, id ID) bool {
	_, ok := findMember(members, id)
	return ok
}

func idsOf(members []Member) (ids []ID) {
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}

func votersOf(members []Member) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Learner })
}
