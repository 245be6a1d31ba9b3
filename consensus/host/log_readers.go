package host

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// snapshotReaders owns the list of members for which compaction waits. A member is listed at most once,
// and only until a review finds it caught up, silent or removed.
type snapshotReaders struct {
	config     *Config
	core       *logcore.Core
	membership *logMembership

	list *stm.Var[[]snapshotReader]
}

// snapshotReader is a member that catches up from this replica's snapshot, and then needs the log
// after it.
type snapshotReader struct {
	peer          rule.Peer
	began, active time.Time
	match, target uint64 // at the last tick: its index and ours
	size          uint64 // of its snapshot, which may be gone before it has the log
}

// lag returns how many entries the member lacked at the last tick.
func (r snapshotReader) lag() uint64 { return r.target - min(r.target, r.match) }

func (s *snapshotReaders) serves(tx *stm.Tx, p rule.Peer) bool {
	return slices.ContainsFunc(s.list.Get(tx), func(r snapshotReader) bool { return r.peer == p })
}

func (s *snapshotReaders) empty(tx *stm.Tx) bool { return len(s.list.Get(tx)) == 0 }

// limit returns LogConfig.CatchUpBytes, or its default.
func (s *snapshotReaders) limit(tx *stm.Tx) uint64 {
	if limit := s.config.Log.CatchUpBytes; limit > 0 {
		return uint64(limit)
	}
	limit := uint64(catchUpBytesMin)
	for _, r := range s.list.Get(tx) {
		limit = max(limit, r.size)
	}
	return limit
}

// longestLag returns how many entries up to an index the last reader lacks. It leaves out readers that
// lack more than most.
func (s *snapshotReaders) longestLag(tx *stm.Tx, index, most uint64) (longest uint64) {
	for _, r := range s.list.Get(tx) {
		if lag := index - min(index, matchIndex(tx, s.core, r.peer)); lag <= most {
			longest = max(longest, lag)
		}
	}
	return longest
}

// note records a member's request for a part of a snapshot of a size.
func (s *snapshotReaders) note(tx *stm.Tx, from consensus.ID, now time.Time, size uint64) error {
	m, ok := s.membership.roster(tx).Find(from)
	if !ok {
		return fmt.Errorf("%w: %v asks for a snapshot", ErrNotMember, from)
	}
	readers := slices.Clone(s.list.Get(tx))
	if i := slices.IndexFunc(readers, func(r snapshotReader) bool { return r.peer == m.Number }); i >= 0 {
		readers[i].active = now
		readers[i].size = size
	} else {
		readers = append(readers, snapshotReader{peer: m.Number, began: now, active: now, target: math.MaxUint64, size: size})
	}
	s.list.Set(tx, readers)
	return nil
}

// review forgets the members that have caught up or fallen silent. A member may be silent for
// longer after a long transfer, since it has to restore that snapshot.
func (s *snapshotReaders) review(tx *stm.Tx) {
	var readers []snapshotReader
	now := env.Time(tx)
	for _, r := range s.list.Get(tx) {
		match := matchIndex(tx, s.core, r.peer)
		if match > r.match {
			r.active = now
		}
		// A member that still gains on the log may lack a tick's entries, which is more than Trailing keeps under load.
		reached, lagBefore := match >= r.target, r.lag()
		r.match, r.target = match, s.core.Applied.Get(tx)
		caughtUp := reached && (r.lag() == 0 || r.lag() >= lagBefore)
		if !caughtUp && s.membership.roster(tx).ID(r.peer) != "" && now.Sub(r.active) < catchUpTimeouts*s.config.Pace.First+r.active.Sub(r.began) {
			readers = append(readers, r)
		}
	}
	s.list.Set(tx, readers)
}
