package roster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// Limits of a member and of an encoded roster.
const (
	IDBytesMax   = 256
	MetaBytesMax = 4 << 10
	BytesMax     = replog.MembersMax * (2*IDBytesMax + MetaBytesMax + 64)
)

// Roster is the membership at one index of the log. Its fields are stored and sent.
type Roster struct {
	Cluster  chain.Hash
	Origin   uint64 // a digest of how the cluster began; never 0
	Version  uint64 // the index of the last change, plus 1; 0 for the zero Roster
	Next     rule.Peer
	Members  []Member // by ascending ID
	Config   replog.Config
	Departed []consensus.ID // oldest first
}

// Member is a voter or a learner.
type Member struct {
	ID      consensus.ID
	Meta    string
	Number  rule.Peer
	Since   uint64 // the Version that added it, which tells it from an earlier member with its ID
	Leaving bool   // it departs as soon as it no longer votes
}

// Addition is a member to add or to update.
type Addition struct {
	ID      consensus.ID
	Meta    string
	Learner bool
}

// Change is a request for other members.
type Change struct {
	Add                     []Addition
	Promote, Demote, Remove []consensus.ID
}

// First returns the roster of a new cluster. seed names the protocol and the state that the cluster
// begins with. numbers is as in Plan.
func First(cluster chain.Hash, seed []byte, members []Addition, numbers int) (Roster, error) {
	members = slices.SortedFunc(slices.Values(members), func(a, b Addition) int { return cmp.Compare(a.ID, b.ID) })
	r, voters, err := Roster{Cluster: cluster}.Plan(Change{Add: members}, numbers)
	origin := fmt.Appendf(nil, "%x %x", cluster[:], seed)
	for _, m := range members {
		origin = fmt.Appendf(origin, " %x %t", string(m.ID), m.Learner)
	}
	digest := chain.HashOf(origin)
	r.Origin, r.Config.Voters = binary.BigEndian.Uint64(digest[:])|1, voters
	return r.At(0), err
}

// Index returns the position of a member, or -1.
func (r Roster) Index(id consensus.ID) int {
	return slices.IndexFunc(r.Members, func(m Member) bool { return m.ID == id })
}

// Find returns the member with an ID.
func (r Roster) Find(id consensus.ID) (Member, bool) {
	if i := r.Index(id); i >= 0 {
		return r.Members[i], true
	}
	return Member{}, false
}

// ID returns the ID of the member with a number, or "".
func (r Roster) ID(p rule.Peer) consensus.ID {
	if i := slices.IndexFunc(r.Members, func(m Member) bool { return m.Number == p }); i >= 0 {
		return r.Members[i].ID
	}
	return ""
}

// Numbers returns the members' numbers in ascending order.
func (r Roster) Numbers() (numbers []rule.Peer) {
	for _, m := range r.Members {
		numbers = append(numbers, m.Number)
	}
	slices.Sort(numbers)
	return numbers
}

// Joint returns the voters by their IDs. The roster must not be zero.
func (r Roster) Joint() consensus.Joint {
	set := func(voters []rule.Peer) *consensus.Set {
		var members []consensus.Member
		for _, p := range voters {
			members = append(members, consensus.Member{ID: r.ID(p), Weight: 1})
		}
		s, _ := consensus.NewSet(members...) // nil if there are none
		return s
	}
	return consensus.Joint{New: set(r.Config.Voters), Old: set(r.Config.Outgoing)}
}

// Plan returns the roster to commit first, and the voters to ask the rules for after that. Numbers
// are not reused, unless numbers is a positive limit for them.
func (r Roster) Plan(c Change, numbers int) (Roster, []rule.Peer, error) {
	if err := r.checkChange(c); err != nil {
		return Roster{}, nil, err
	}
	limit := rule.Peer(cmp.Or(uint64(numbers), uint64(rule.Host)))
	r.Members, r.Departed = slices.Clone(r.Members), slices.Clone(r.Departed)
	promote, demote := slices.Clone(c.Promote), slices.Concat(c.Demote, c.Remove)
	for _, a := range c.Add {
		if r.Index(a.ID) < 0 {
			if most := min(limit, replog.MembersMax); len(r.Members) >= int(most) {
				return Roster{}, nil, fmt.Errorf("%v would be member %d, limit is %d", a.ID, len(r.Members)+1, most)
			}
			for r.ID(r.Next) != "" {
				r.Next = (r.Next + 1) % limit
			}
			r.Members, r.Next = append(r.Members, Member{ID: a.ID, Number: r.Next}), (r.Next+1)%limit
			r.Departed = slices.DeleteFunc(r.Departed, func(id consensus.ID) bool { return id == a.ID })
		}
		r.Members[r.Index(a.ID)].Meta = a.Meta
		if a.Learner {
			demote = append(demote, a.ID)
		} else {
			promote = append(promote, a.ID)
		}
	}
	slices.SortFunc(r.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	var voters []rule.Peer
	for i, m := range r.Members {
		r.Members[i].Leaving = slices.Contains(c.Remove, m.ID)
		if slices.Contains(promote, m.ID) || r.Config.Has(m.Number) && !slices.Contains(demote, m.ID) {
			voters = append(voters, m.Number)
		}
	}
	slices.Sort(voters)
	if len(voters) == 0 {
		return Roster{}, nil, errors.New("a cluster needs at least one voter")
	}
	return r, voters, nil
}

func (r Roster) checkChange(c Change) error {
	named := slices.Concat(c.Promote, c.Demote, c.Remove)
	for _, id := range named {
		if repeated := slices.Contains(r.Departed, id) && slices.Contains(c.Remove, id); r.Index(id) < 0 && !repeated {
			return fmt.Errorf("%v is not a member", id)
		}
	}
	for _, a := range c.Add {
		if err := CheckMember(a.ID, a.Meta); err != nil {
			return err
		}
		named = append(named, a.ID)
	}
	slices.Sort(named)
	for i := 1; i < len(named); i++ {
		if named[i] == named[i-1] {
			return fmt.Errorf("%v is named twice", named[i])
		}
	}
	return nil
}

// CheckMember returns an error if an ID or its metadata is over a limit.
func CheckMember(id consensus.ID, meta string) error {
	if len(id) == 0 || len(id) > IDBytesMax {
		return fmt.Errorf("an ID has %d bytes, it must have 1 to %d", len(id), IDBytesMax)
	}
	if len(meta) > MetaBytesMax {
		return fmt.Errorf("the Meta of %v has %d bytes, limit is %d", id, len(meta), MetaBytesMax)
	}
	return nil
}

// At returns the roster as it is once it is committed at a log index, with its Config.
func (r Roster) At(index uint64) Roster {
	before := r.Members
	r.Version, r.Members = index+1, nil
	for _, m := range before {
		m.Since = cmp.Or(m.Since, r.Version)
		if m.Leaving && !r.Config.Has(m.Number) {
			r.Departed = append(slices.Clip(r.Departed), m.ID)
		} else {
			r.Members = append(r.Members, m)
		}
	}
	r.Departed = r.Departed[max(len(r.Departed)-replog.MembersMax, 0):]
	return r
}

// Check returns an error if Plan and At cannot have made the roster.
func (r Roster) Check(numbers int) error {
	limit := rule.Peer(cmp.Or(uint64(numbers), uint64(rule.Host)))
	if max(len(r.Members), len(r.Departed)) > replog.MembersMax || len(r.Config.Voters) == 0 || r.Next >= limit {
		return fmt.Errorf("a roster of %d members, %d voters and %d departed, whose next number is %d", len(r.Members), len(r.Config.Voters), len(r.Departed), r.Next)
	}
	for i, m := range r.Members {
		if err := CheckMember(m.ID, m.Meta); err != nil {
			return err
		}
		if i > 0 && r.Members[i-1].ID >= m.ID || r.ID(m.Number) != m.ID || m.Number >= limit {
			return fmt.Errorf("member %v with number %d is repeated, out of order or out of range", m.ID, m.Number)
		}
	}
	for _, voters := range [][]rule.Peer{r.Config.Voters, r.Config.Outgoing} {
		for i, p := range voters {
			if r.ID(p) == "" || i > 0 && voters[i-1] >= p {
				return fmt.Errorf("voter %d is no member, or is out of order", p)
			}
		}
	}
	return nil
}

// Steps returns the voter sets that lead from one to another, one voter at a time. Additions come
// first, and the leader's own removal last.
func Steps(from, to []rule.Peer, leader rule.Peer) (steps [][]rule.Peer) {
	now := from
	for _, p := range to {
		if i, has := slices.BinarySearch(now, p); !has {
			now = slices.Insert(slices.Clone(now), i, p)
			steps = append(steps, now)
		}
	}
	for _, p := range from {
		if p != leader && !slices.Contains(to, p) {
			now = slices.DeleteFunc(slices.Clone(now), func(q rule.Peer) bool { return q == p })
			steps = append(steps, now)
		}
	}
	if !slices.Equal(now, to) {
		steps = append(steps, to)
	}
	return steps
}
