package service

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/service/internal/wire"
)

// membership is the replicated member list of a blockOrderer. It is immutable, and stored.
type membership struct {
	Version   uint64   // counts the completed changes
	Members   []Member // by ID; founders have no address, since they may know each other by different ones
	Departed  []ID     // the most recent, oldest first
	Approvals map[ID]stance
}

// stance is what a voter's last approval has said.
type stance struct {
	Serial   uint64
	Change   chain.Hash // zero after a withdrawal
	CaughtUp bool
}

// approval is a voter's signed consent to a change. Without signatures, one faulty proposer could
// replace all members. It is stored in blocks.
type approval struct {
	Version   uint64
	Serial    uint64       // counts the voter's approvals in this Version, so that none can be replayed
	Change    parsedChange // empty to withdraw the last one
	CaughtUp  bool         // the voter sees that the future voters are ready
	Voter     ID
	Signature []byte
}

const approvalBytesMax = 2 * membersMax * wire.NameBytesMax

func firstMembership(first genesis) (m membership) {
	for _, founder := range first.Founders {
		m.Members = append(m.Members, Member{ID: founder.ID})
	}
	return m
}

func validators(members []Member) (voters []consensus.Member) {
	for _, m := range votersOf(members) {
		voters = append(voters, consensus.Member{ID: consensus.ID(m.ID), Weight: 1})
	}
	return voters
}

// check returns why a change cannot be made.
func (m membership) check(c parsedChange, active level) error {
	named := slices.Concat(c.Promote, c.Demote, c.Remove)
	for _, id := range named {
		if repeated := slices.Contains(m.Departed, id) && slices.Contains(c.Remove, id); !hasMember(m.Members, id) && !repeated {
			return fmt.Errorf("%.64q is not a member", id)
		}
	}
	for _, added := range c.Add {
		if _, err := publicKeyOf(added.ID); err != nil {
			return err
		}
		if slices.Contains(m.Departed, added.ID) && !active.sparse() {
			return fmt.Errorf("%s was removed, and can return only with a new key until all members run this release", added.ID)
		}
		named = append(named, added.ID)
	}
	slices.Sort(named)
	for i := 1; i < len(named); i++ {
		if named[i] == named[i-1] {
			return fmt.Errorf("%s is named twice", named[i])
		}
	}
	if n := len(m.withLearners(c)); n > membersMax {
		return fmt.Errorf("there would be %d members, limit is %d", n, membersMax)
	}
	if len(votersOf(c.after(m.Members))) == 0 {
		return errors.New("a cluster needs at least one voter")
	}
	return nil
}

// withLearners returns the members during a change: all added ones are there, and no role has changed.
func (m membership) withLearners(c parsedChange) []Member {
	added := slices.Clone(c.Add)
	for i := range added {
		before, known := findMember(m.Members, added[i].ID)
		added[i].Learner = !known || before.Learner
	}
	return parsedChange{Add: added}.after(m.Members)
}

// digest is zero for the empty change.
func (c parsedChange) digest() (chain.Hash, error) {
	if len(c.Add)+len(c.Promote)+len(c.Demote)+len(c.Remove) == 0 {
		return chain.Hash{}, nil
	}
	raw, err := chain.Marshal(c)
	return chain.HashOf(raw), err
}

// digests returns the hash of the change, and the content that the voter signs.
func (a approval) digests() (chain.Hash, []byte, error) {
	change, err := a.Change.digest()
	return change, fmt.Appendf(nil, "%d %d %x %t", a.Version, a.Serial, change[:], a.CaughtUp), err
}
