package node

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/stm"
)

// A replica knows only which votes it holds. A validator that works may have sent its vote to the
// leader alone, or may not be due to vote, and one that is down may have voted just before. The node
// also knows which validators answer it.

// answering returns the validators that are connected and have answered the last survey.
func (d *diagnoser) answering(tx *stm.Tx) map[consensus.ID]bool {
	found, connected := map[consensus.ID]bool{}, d.follower.Peers(tx)
	for _, a := range d.surveyor.allAnswers(tx) {
		if key, ok := d.members.keyOf(tx, a.peer); ok && slices.Contains(connected, a.peer) {
			found[consensus.ID(key[:])] = true
		}
	}
	return found
}

// lost returns the validators that have been peers and are no longer connected. It is empty with
// discovery, where peers come and go.
func (d *diagnoser) lost(tx *stm.Tx) map[consensus.ID]bool {
	if d.cfg.Targets != (governor.Targets{}) {
		return nil
	}
	found, connected := map[consensus.ID]bool{}, d.follower.Peers(tx)
	for _, peer := range slices.Concat(sorted(d.members.peers.Get(tx)), sorted(d.members.bonded.Get(tx))) {
		if key, ok := d.members.keyOf(tx, peer); ok && !slices.Contains(connected, peer) {
			found[consensus.ID(key[:])] = true
		}
	}
	return found
}

// absentVoters returns the members that are gone, and whether the others have too little weight for
// a quorum.
func (d *diagnoser) absentVoters(tx *stm.Tx, s host.Status) (absent []int, noQuorum bool) {
	var rest consensus.Weight
	answering, lost := d.answering(tx), d.lost(tx)
	for i, m := range s.Members {
		if lost[m.ID] || slices.Contains(s.Missing, i) && !answering[m.ID] {
			absent = append(absent, i)
		} else {
			rest += m.Weight
		}
	}
	return absent, len(absent) > 0 && rest < s.Quorum
}

// explainVotes names the members that are gone. If they do not explain the wait, it names all whose
// votes the replica lacks, and marks those that answer.
func (d *diagnoser) explainVotes(tx *stm.Tx, s host.Status) string {
	name, answering, also := d.cfg.ValidatorName, d.answering(tx), ""
	if name == nil {
		name = consensus.ID.String
	}
	if absent, noQuorum := d.absentVoters(tx, s); noQuorum {
		if s.Waiting != "" {
			also = "; waiting for " + s.Waiting
		}
		s.Missing, s.Idle, s.Waiting = absent, false, ""
	}
	s.Missing = slices.SortedFunc(slices.Values(s.Missing), func(i, j int) int {
		a, b := name(s.Members[i].ID), name(s.Members[j].ID)
		return cmp.Or(len(a)-len(b), cmp.Compare(a, b))
	})
	return s.Explain(func(id consensus.ID) string {
		if answering[id] {
			return name(id) + " (connected)"
		}
		return name(id)
	}) + also
}

// checkWeakened passes on the protocol's own warning.
func checkWeakened(s host.Status) health.Condition {
	if s.Warning == "" {
		return health.Condition{}
	}
	c := health.Condition{
		Kind: health.Weakened, Cause: s.Warning, Warning: true,
		Remedy: "reconnect or remove the absent validators, and rule out a partition before you rely on new final blocks",
	}
	if s.Warning == s.SnapshotConflict {
		c.Remedy = "if a release changes Config.Encode, finish its rollout; otherwise compare the states, and restore the nodes whose state is wrong"
	}
	return c
}
