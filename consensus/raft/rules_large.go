package raft

import (
	"fmt"

	"github.com/synodkit/synod/consensus/rule"
)

// largeSnapshot is the state for snapshots that do not fit into a turn's batch. The rules hand such
// a snapshot to their replica, and use it once that has stored it. Smaller ones are stored
// with the rules' state. Its methods accept a nil receiver.
type largeSnapshot struct {
	inUse   *rule.Var[bool]   // Server.snapshot lacks its Data. Never written before the first large snapshot
	data    *rule.Var[[]byte] // that Data
	storing *rule.Var[Index]  // of the last one handed over
}

type (
	// storeLarge asks the replica to keep this snapshot in place of older ones. Without Data it
	// only says that the older ones are obsolete.
	storeLarge struct{ Snapshot }
	// storedLarge is the newest snapshot that the replica has stored, if any. It is also the first
	// message after a start.
	storedLarge struct{ Snapshot }
)

func newLargeSnapshot(s *rule.Space) *largeSnapshot {
	return &largeSnapshot{
		inUse:   rule.DurableAdded(s, "largeSnapshot", false),
		data:    rule.Volatile(s, "largeData", []byte(nil)),
		storing: rule.Volatile(s, "largeStoring", Index(0)),
	}
}

// divert reports whether a snapshot is large, and if so has it stored.
func (l *largeSnapshot) divert(tx *rule.Tx, snap Snapshot) bool {
	if l == nil || len(snap.Data) <= SnapshotBytesMax {
		return false
	}
	if snap.Index > l.storing.Get(tx) {
		l.storing.Set(tx, snap.Index)
		tx.Send(rule.Host, storeLarge{snap})
	}
	return true
}

// missing reports whether the data of the current snapshot is still to come from the replica.
func (l *largeSnapshot) missing(tx *rule.Tx) bool {
	return l != nil && l.inUse.Get(tx) && l.data.Get(tx) == nil
}

func ruleStored() rule.Rule[*server] {
	return rule.On("host: a large snapshot is stored", func(*rule.Tx, *server, storedLarge) bool { return true },
		func(tx *rule.Tx, s *server, m storedLarge) {
			switch current := s.snapshot.Get(tx).Index; {
			case m.Index < current && s.large.missing(tx):
				s.halt(tx, s.dataLost(fmt.Sprintf("the snapshot at entry %d is missing from its store", current)))
			case m.Index > s.commitIndex.Get(tx):
				s.installLate(tx, m.Snapshot)
			case m.Index > current && (!s.snapshotInUse(tx) || !s.mayPostpone(tx)):
				s.compact(tx, m.Snapshot, uint64(s.options.Trailing))
			}
		})
}

func (s *server) setSnapshot(tx *rule.Tx, snap Snapshot) {
	switch l := s.large; {
	case l == nil:
	case len(snap.Data) > SnapshotBytesMax:
		l.inUse.Set(tx, true)
		l.data.Set(tx, snap.Data)
		snap.Data = nil
	case l.inUse.Get(tx):
		l.inUse.Set(tx, false)
		l.data.Set(tx, nil)
		tx.Send(rule.Host, storeLarge{Snapshot{Index: snap.Index}})
	}
	s.snapshot.Set(tx, snap)
}

// wholeSnapshot returns the current snapshot with its data.
func (s *server) wholeSnapshot(tx *rule.Tx) Snapshot {
	snap := s.snapshot.Get(tx)
	if s.large != nil && s.large.inUse.Get(tx) {
		snap.Data = s.large.data.Get(tx)
	}
	return snap
}
