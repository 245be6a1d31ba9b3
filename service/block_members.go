package service

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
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

func (o *blockOrderer) approvalDomain() sign.Domain {
	return sign.Domain{Kind: "service members", Version: 1, Genesis: o.cluster}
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

// lacks returns how many more voters must approve a change before its learners are added, and how
// many more must see the future voters ready before it completes. Each step takes a correct voter.
func (o *blockOrderer) lacks(m membership, change chain.Hash) (approvals, confirmations int) {
	approvals = o.witnesses(len(votersOf(m.Members)))
	confirmations = approvals
	for _, s := range m.Approvals {
		if s.Change == change {
			if approvals--; s.CaughtUp {
				confirmations--
			}
		}
	}
	return max(approvals, 0), max(confirmations, 0)
}

// applyApproval returns the next membership. The result is empty if the approval is invalid or outdated.
func (o *blockOrderer) applyApproval(m membership, raw []byte) (membership, []byte) {
	var a approval
	if len(raw) > approvalBytesMax || chain.Unmarshal(raw, &a) != nil || !hasMember(votersOf(m.Members), a.Voter) ||
		a.Version != m.Version || a.Serial != m.Approvals[a.Voter].Serial+1 {
		return m, nil
	}
	change, content, err := a.digests()
	key, keyErr := publicKeyOf(a.Voter)
	if err != nil || keyErr != nil || o.approvalDomain().Verify(key, content, a.Signature) != nil || m.check(a.Change, o.applier.level) != nil {
		return m, nil
	}
	m.Approvals = maps.Collect(maps.All(m.Approvals))
	m.Approvals[a.Voter] = stance{a.Serial, change, a.CaughtUp}
	switch approvals, confirmations := o.lacks(m, change); {
	case change == chain.Hash{}:
	case confirmations == 0:
		departed := slices.Concat(m.Departed, a.Change.Remove)
		m = membership{Version: m.Version + 1, Members: a.Change.after(m.Members), Departed: departed[max(len(departed)-membersMax, 0):]}
	case approvals == 0:
		m.Members = m.withLearners(a.Change)
	}
	return m, []byte{1}
}
