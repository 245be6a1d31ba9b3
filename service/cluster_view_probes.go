package service

import (
	"cmp"
	"errors"
	"slices"

	"github.com/synodkit/synod/stm"
)

// lastProbe returns what the last ping has shown of a peer, or the zero value if there was none.
func (v *clusterView) lastProbe(tx *stm.Tx, peer ID) probe { return v.probes.Get(tx)[peer] }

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

// refusals returns the last answers of the voters that match cause, and the number of voters. It
// counts an answer once the voter has failed that many pings in a row.
func (v *clusterView) refusals(tx *stm.Tx, cause error, failures int) (errs []error, voters int) {
	members := votersOf(v.members(tx))
	for _, m := range members {
		if p := v.lastProbe(tx, m.ID); errors.Is(p.err, cause) && p.failures >= failures {
			errs = append(errs, p.err)
		}
	}
	return errs, len(members)
}

// fenceReported reports whether a correct voter says that the cluster is fenced, and this replica is not.
func (v *clusterView) fenceReported(tx *stm.Tx) bool {
	errs, voters := v.refusals(tx, ErrFenced, 1)
	errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, ErrOtherCluster) }) // see errSuspended
	return len(errs) >= v.witnesses(voters) && !v.identity.get(tx).Fenced
}

// disowned returns an error if so many voters keep refusing this replica that it has no quorum.
func (v *clusterView) disowned(tx *stm.Tx, cause error) error {
	if errs, voters := v.refusals(tx, cause, attemptTimeouts); len(errs) > 0 && 2*len(errs) >= voters {
		return errs[0]
	}
	return nil
}

// lostQuorum returns the voters that do not answer probes, if the others are no quorum.
func (v *clusterView) lostQuorum(tx *stm.Tx) []ID {
	voters := idsOf(votersOf(v.members(tx)))
	lost := slices.DeleteFunc(slices.Clone(voters), func(id ID) bool { return !v.lastProbe(tx, id).silent() })
	if len(lost) == 0 || len(voters)-len(lost) >= v.quorum(len(voters)) || v.traits.Log && v.hostStatus(tx).Leader >= 0 {
		return nil
	}
	return lost
}

// answers reports whether a peer is connected, and has not failed its last ping.
func (v *clusterView) answers(tx *stm.Tx, peer ID) bool {
	return v.lastProbe(tx, peer).err == nil && slices.Contains(v.config.Node.config.Network.Connected(tx), peer)
}

// route returns the member to which requests for the leader go, and the number of links on that way. Without
// a known way it returns the leader and 0.
func (v *clusterView) route(tx *stm.Tx, leader ID) (via ID, hops uint64) {
	if leader == "" || leader == v.self {
		return leader, 0
	}
	if v.answers(tx, leader) {
		return leader, 1
	}
	via = leader
	for _, m := range v.members(tx) {
		if theirs := v.lastProbe(tx, m.ID).hops; theirs > 0 && theirs+1 < cmp.Or(hops, hopsMax+1) && v.answers(tx, m.ID) && !v.readOnly(tx, m.ID) {
			via, hops = m.ID, theirs+1
		}
	}
	return via, hops
}
