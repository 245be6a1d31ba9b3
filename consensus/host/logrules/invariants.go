package logrules

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

// CheckLogs returns an error unless terms never fall along a log, its voters are those of its last
// Config entry, and any two logs are the same up to each position that they share.
func CheckLogs(tx *rule.Tx, logs []*Log) error {
	for i, a := range logs {
		if err := a.checkConfig(tx); err != nil {
			return err
		}
		for index := a.Last(tx).Index; index > a.Base(tx).Index; index-- {
			at, before := a.position(tx, index), a.position(tx, index-1)
			if at.Term < before.Term {
				return fmt.Errorf("%v has entry %v after %v", a.self, at, before)
			}
			ours, _ := a.entries.At(tx, index)
			for _, b := range logs[:i] {
				if theirs, ok := b.entries.At(tx, index); ok && theirs.Term == ours.Term && (theirs.ID != ours.ID || b.position(tx, before.Index) != before) {
					return fmt.Errorf("%v and %v share position %v, but not the entries up to it", a.self, b.self, at)
				}
			}
		}
	}
	return nil
}

func (l *Log) checkConfig(tx *rule.Tx) error {
	for _, e := range slices.Backward(l.Entries(tx, l.Base(tx).Index, l.Last(tx).Index)) {
		if e.Config == nil {
			continue
		}
		if c := l.Config(tx); !slices.Equal(c.Voters, e.Config.Voters) || !slices.Equal(c.Outgoing, e.Config.Outgoing) {
			return fmt.Errorf("%v counts voters %v, but its log names %v", l.self, c, *e.Config)
		}
		break
	}
	return nil
}

// CheckLeader returns an error if the leader of the highest term, or a quorum of its voters, lacks an
// entry that some member has committed.
func CheckLeader(tx *rule.Tx, leader *Log, logs []*Log) error {
	for _, witness := range logs {
		at := witness.position(tx, witness.Committed(tx))
		lacks := func(p rule.Peer) bool {
			return slices.ContainsFunc(logs, func(l *Log) bool {
				return l.self == p && at.Index >= l.Base(tx).Index && l.position(tx, at.Index) != at
			})
		}
		if lacks(leader.self) {
			return fmt.Errorf("leader %v lacks entry %v, which %v has committed", leader.self, at, witness.self)
		}
		if c := leader.Config(tx); most(c.Voters, lacks) && (len(c.Outgoing) == 0 || most(c.Outgoing, lacks)) {
			return fmt.Errorf("a quorum lacks entry %v, which %v has committed", at, witness.self)
		}
	}
	return nil
}

// most reports whether more than half of the voters meet a condition. It does not rely on
// Config.Quorum, which the rules use.
func most(voters []rule.Peer, meets func(rule.Peer) bool) bool {
	return 2*len(slices.DeleteFunc(slices.Clone(voters), meets)) < len(voters)
}
