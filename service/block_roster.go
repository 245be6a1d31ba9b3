package service

import (
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/stm"
)

// replaying reports whether the host has yet to reach its stored tip. The membership is then a
// former one, and like Config.Peers it may list members that were removed.
func (o *blockOrderer) replaying(tx *stm.Tx) bool {
	if h := o.host.Get(tx); h != nil {
		return h.Members(tx) == nil
	}
	return len(o.identity.Get(tx).Genesis.Founders) > 0
}

func (o *blockOrderer) members(tx *stm.Tx) []Member {
	if m := o.membership.Get(tx); !o.replaying(tx) && !o.returning.Get(tx) && (hasMember(m.Members, o.self) || slices.Contains(m.Departed, o.self)) {
		return m.Members
	}
	return nil
}

func (o *blockOrderer) lookUp(tx *stm.Tx, id ID) (member, joined bool) {
	members := o.members(tx)
	return hasMember(members, id), members != nil
}

func (o *blockOrderer) seeds(tx *stm.Tx) []Member {
	if o.replaying(tx) || o.members(tx) != nil {
		return nil
	}
	return o.group.seeds()
}

func (o *blockOrderer) approvalDomain() sign.Domain {
	return sign.Domain{Kind: "service members", Version: 1, Genesis: o.cluster}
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
