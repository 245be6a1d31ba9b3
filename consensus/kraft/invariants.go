package kraft

import (
	"fmt"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant checks the safety properties of the specification. Package assure adds ElectionSafety
// over all epochs so far, and compares all that was ever committed.
func invariant(tx *rule.Tx, servers []*server) error {
	var logs []*logrules.Log
	var newest uint64
	for i, s := range servers {
		q := s.quorum.Get(tx)
		logs, newest = append(logs, s.log), max(newest, q.Epoch)
		if s.is(tx, leader, resigned) != (q.Leader == s.self) || s.is(tx, follower) && q.Leader == nobody || s.is(tx, candidate) && q.VotedFor != s.self {
			return fmt.Errorf("kraft: ValidRolesAndStates: %v is in state %d with %+v", s.self, s.state.Get(tx), q)
		}
		for _, other := range servers[:i] {
			if o := other.quorum.Get(tx); o.Epoch == q.Epoch && o.Leader != q.Leader && o.Leader != nobody && q.Leader != nobody {
				return fmt.Errorf("kraft: ElectionSafety: epoch %d has leaders %v and %v", q.Epoch, o.Leader, q.Leader)
			}
		}
	}
	if err := logrules.CheckLogs(tx, logs); err != nil {
		return fmt.Errorf("kraft: LogMatching: %w", err)
	}
	for _, s := range servers {
		if s.is(tx, leader) && s.epoch(tx) == newest {
			if err := logrules.CheckLeader(tx, s.log, logs); err != nil {
				return fmt.Errorf("kraft: LeaderCompleteness or Durability: %w", err)
			}
		}
	}
	return nil
}
