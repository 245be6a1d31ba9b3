package zab

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant checks four of the nine invariants of Zab.tla, and that nothing committed is lost. Package
// assure checks the other five for every log, against all that was ever delivered: Leadership2,
// PrefixConsistency, Integrity, Agreement and TotalOrder.
func invariant(tx *rule.Tx, servers []*server) error {
	var histories []*logrules.Log
	var newest uint64
	for _, s := range servers {
		histories, newest = append(histories, s.history), max(newest, s.currentEpoch.Get(tx))
	}
	// Each history continues its primary's without a gap, and its epochs never fall.
	if err := logrules.CheckLogs(tx, histories); err != nil {
		return fmt.Errorf("zab: histories (LocalPrimaryOrder, GlobalPrimaryOrder): %w", err)
	}
	for _, s := range servers {
		if !s.ownsEpoch(tx) {
			continue
		}
		epoch := s.epoch.Get(tx)
		if slices.ContainsFunc(servers, func(o *server) bool { return o != s && o.ownsEpoch(tx) && o.epoch.Get(tx) == epoch }) {
			return fmt.Errorf("zab: Leadership1: epoch %d has two leaders", epoch)
		}
		if inherited, _ := s.history.Floor(tx, zxid{Term: epoch}); s.last(tx) > inherited.Index && s.history.Committed(tx) < inherited.Index {
			return fmt.Errorf("zab: PrimaryIntegrity: %v proposes in epoch %d before it has delivered %v", s.self, epoch, inherited)
		}
		if epoch == newest {
			if err := logrules.CheckLeader(tx, s.history, histories); err != nil {
				return fmt.Errorf("zab: PrimaryIntegrity: %w", err)
			}
		}
	}
	return nil
}

func (s *server) ownsEpoch(tx *rule.Tx) bool {
	return s.is(tx, leading) && s.phase.Get(tx) >= synchronization
}
