package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// LogStatus is the part of a [Status] that only log protocols have. For them Status.Round is the
// term, Height the last applied index, and Epoch the index of the last change of members.
type LogStatus struct {
	Committed uint64            `json:"committed"`
	Compacted uint64            `json:"compacted"`           // the index of the last compaction
	Members   []LogMemberStatus `json:"members"`             // in the order of Status.Members
	Removed   bool              `json:"removed"`             // this replica is no longer a member
	Replaying bool              `json:"replaying,omitempty"` // see LogConfig.Replay

	// Of a snapshot that is being received.
	ReceivedBytes uint64 `json:"received_bytes,omitempty"`
	SnapshotBytes uint64 `json:"snapshot_bytes,omitempty"`
	SnapshotError string `json:"snapshot_error,omitempty"` // why the last attempt failed
}

// LogMemberStatus is a member of a log. Only the leader knows Match, Lag and CatchingUp, as of its
// last heartbeat.
type LogMemberStatus struct {
	Meta       string `json:"meta"`
	Learner    bool   `json:"learner"`
	Match      uint64 `json:"match"`       // the last of the leader's entries that it has
	Lag        uint64 `json:"lag"`         // entries that it lacks
	CatchingUp bool   `json:"catching_up"` // from a snapshot
}

// logActivity is what the ticks have observed.
type logActivity struct {
	heard   [2][]consensus.ID // the peers heard in each of the last two periods between ticks, newest first
	applied uint64
	since   time.Time
	stuck   int // ticks without a leader or progress
}

const logStalledTicks = 4

func logEpoch(r roster.Roster) uint64 { return max(r.Version, 1) - 1 }

// logMonitor owns the record of recent activity, from which it makes the Status and reports stalls. No
// logic depends on that record. Its tick also has the other components expire what is outdated.
type logMonitor struct {
	config     *Config
	core       *logcore.Core
	membership *logMembership
	peers      *logPeers
	readers    *snapshotReaders
	fetcher    *logFetcher
	compacted  *stm.Var[compaction]
	replaying  *stm.Var[bool]
	app        *stm.Var[*logApp]

	activity *stm.Var[logActivity]
}

// tick does the periodic work, once per election timeout.
func (mon *logMonitor) tick(ctx context.Context) error {
	for {
		var pause time.Duration
		stalled, err := stm.Query(ctx, func(tx *stm.Tx) *Event {
			pause = mon.config.Log.quietPause(tx, mon.config.Pace.First)
			mon.readers.review(tx)
			mon.membership.expireFarewells(tx)
			a := mon.activity.Get(tx)
			a.heard, a.stuck = [2][]consensus.ID{mon.peers.reviewLinks(tx), a.heard[0]}, a.stuck+1
			if applied := mon.core.Applied.Get(tx); applied != a.applied || mon.idle(tx) || a.since.IsZero() {
				a.applied, a.since, a.stuck = applied, env.Time(tx), 0
			}
			mon.activity.Set(tx, a)
			if a.stuck != logStalledTicks {
				return nil
			}
			return &Event{Kind: EventStalled, Epoch: logEpoch(mon.membership.roster(tx)), Height: a.applied + 1, Round: mon.core.Leadership.Get(tx).Term}
		})
		if err != nil {
			return err
		}
		if stalled != nil {
			mon.config.Events.Emit(ctx, *stalled)
		}
		if err := env.Sleep(ctx, cmp.Or(pause, mon.config.Pace.First)); err != nil {
			return err
		}
	}
}

// idle reports whether a lack of progress is normal, so that tick reports no stall. Having applied all
// that is committed is not enough: the replica may lack a leader or a snapshot, or it may lead without
// a quorum, which leaves Progress.Last uncommitted.
func (mon *logMonitor) idle(tx *stm.Tx) bool {
	_, led := mon.membership.Leader(tx)
	return led && !mon.fetcher.needed(tx) && mon.core.Applied.Get(tx) >= max(mon.core.Committed.Get(tx), mon.core.Progress.Get(tx).Last)
}

// status returns the replica's Status. If it waits for several things, Waiting names only the first in
// the order of the cases at the end.
func (mon *logMonitor) status(tx *stm.Tx) Status {
	id := mon.membership.identity.Get(tx)
	activity := mon.activity.Get(tx)
	leads := mon.core.Leads(tx)
	last := mon.core.Progress.Get(tx).Last
	leader, hasLeader := mon.membership.Leader(tx)
	r := id.Roster
	s := Status{
		Voting: id.Active() && r.Config.Has(id.Self.Number), // a learner is active; a removed member's number may be reused
		Epoch:  logEpoch(r),
		Height: mon.core.Applied.Get(tx),
		Round:  mon.core.Leadership.Get(tx).Term,
		Leader: r.Index(leader),
		Quorum: consensus.Majority(consensus.Weight(len(r.Config.Voters))),
		Idle:   mon.idle(tx),
		Since:  activity.since,
		Log: &LogStatus{
			// An applied entry is committed, even if the rules have not reported that since the start.
			Committed: max(mon.core.Committed.Get(tx), mon.core.Applied.Get(tx)),
			Compacted: mon.compacted.Get(tx).index,
			Removed:   id.Joined() && !id.Active(), // one that waits to be added is not active either
			Replaying: mon.replaying.Get(tx),
		},
	}
	s.Stats.Decided, s.Stats.Rounds = mon.core.Counts(tx)

	follows := hasLeader && !leads // a follower hears only its leader, and so misses nobody
	present := func(peer consensus.ID) bool {
		// A replica has no link to itself, which heardRecently would dereference.
		return peer == mon.config.Self || follows || mon.heardRecently(tx, peer, activity)
	}
	for i, m := range r.Members {
		member := consensus.Member{ID: m.ID}
		detail := LogMemberStatus{Meta: m.Meta, Learner: !r.Config.Has(m.Number), Match: last}
		if !detail.Learner { // no quorum needs a learner, so it has no weight and is never missing
			member.Weight = 1
			if !present(m.ID) {
				s.Missing = append(s.Missing, i)
			}
		}
		if leads && m.ID != mon.config.Self { // only the leader knows how far the others are
			detail.Match = min(matchIndex(tx, mon.core, m.Number), last) // so Lag cannot wrap around
			detail.CatchingUp = mon.readers.serves(tx, m.Number)
			detail.Lag = last - detail.Match
		}
		s.Members = append(s.Members, memberStatus(member))
		s.Log.Members = append(s.Log.Members, detail)
	}

	switch {
	case !id.Active(): // this includes the zero roster, on which Joint must not be called below
		s.Waiting = "a cluster to add this replica"
	case mon.core.Stalled.Get(tx): // no leader is known then, which must not pass for an election
		s.Waiting = "the disk"
	case mon.fetcher.needed(tx):
		s.Log.ReceivedBytes, s.Log.SnapshotBytes = mon.app.Get(tx).snapshots.Receiving(tx)
		s.Log.SnapshotError = mon.fetcher.failure.Get(tx)
		s.Waiting = "a snapshot"
	case s.Height < s.Log.Committed:
		s.Waiting = fmt.Sprintf("the state machine to reach entry %d", s.Log.Committed)
	case !hasLeader && r.Joint().Met(present): // without a quorum no election can succeed, and Missing says why
		s.Waiting = "an election"
	}
	return s
}

// heardRecently reports whether a frame has come from another member since the last tick, or in one of
// the two periods before. Each tick clears the link's own mark.
func (mon *logMonitor) heardRecently(tx *stm.Tx, peer consensus.ID, activity logActivity) bool {
	return mon.peers.link(tx, peer).heard.Get(tx) ||
		slices.Contains(activity.heard[0], peer) || slices.Contains(activity.heard[1], peer)
}
