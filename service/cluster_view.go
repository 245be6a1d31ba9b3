package service

import (
	"time"

	"github.com/synodkit/synod/stm"
)

// clusterView is what a member knows of the others.
type clusterView struct {
	self    ID
	timeout time.Duration
	members func(*stm.Tx) []Member
	quorum  func(voters int) int
	probes  *stm.Var[map[ID]probe]
}

func (v *clusterView) voters(tx *stm.Tx) []ID { return idsOf(votersOf(v.members(tx))) }

// quorumOfOthers returns the other voters whose answer to the last ping meets a condition. It returns nil
// unless they are a quorum.
func (v *clusterView) quorumOfOthers(tx *stm.Tx, meets func(probe) bool) []ID {
	voters := v.voters(tx)
	ids := v.answering(tx, voters, meets)
	if len(ids) == 0 || len(ids) < v.quorum(len(voters)) {
		return nil
	}
	return ids
}

// answering returns those of some members whose answer to the last ping meets a condition.
func (v *clusterView) answering(tx *stm.Tx, members []ID, meets func(probe) bool) (ids []ID) {
	for _, id := range members {
		if p, probed := v.probes.Get(tx)[id]; probed && p.err == nil && meets(p) {
			ids = append(ids, id)
		}
	}
	return ids
}
