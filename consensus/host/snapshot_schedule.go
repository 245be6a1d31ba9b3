package host

import (
	"context"
	"time"

	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// snapshotSchedule says when a Family takes a snapshot. It opens a view only while the application has the
// state of the tip and no other view is open. It belongs to the host's task.
type snapshotSchedule struct {
	saver   *snapshotSaver
	log     *decisions.Log
	task    *appTask
	askedAt *stm.Var[uint64] // the height at which a member last needed a snapshot
	start   restored

	state         saveState     // as last seen
	before        decisions.Tip // the previous tip
	planned       uint64        // the last height that was considered
	opened        uint64        // the height of the last view
	stalling      bool          // see planRescue
	stride        uint64        // heights between shared snapshots
	intervalBegan time.Time     // when the last multiple of Config.SnapshotEvery was applied

	served   time.Time // of the last snapshotDemand for which a view was opened
	onDemand bool      // Config.SnapshotOnDemand, at the last plan
}

// stallsBeforeRescue is the number of expiries of the stallTimer after which the chain may be waiting
// for a member that lags.
const stallsBeforeRescue = 2

func newSnapshotSchedule(saver *snapshotSaver, log *decisions.Log, task *appTask, askedAt *stm.Var[uint64], from restored) *snapshotSchedule {
	if saver.shared == nil {
		log.AllowPruning(from.snapshot)
	}
	return &snapshotSchedule{
		saver: saver, log: log, task: task, askedAt: askedAt, start: from,
		before: from.before, planned: from.snapshot, opened: from.snapshot, stride: saver.every,
	}
}

// poll returns the saver's state if update has not seen it, and otherwise nil.
func (s *snapshotSchedule) poll(tx *stm.Tx) *saveState {
	if state := s.saver.state.Get(tx); state != s.state {
		return new(state)
	}
	return nil
}

func (s *snapshotSchedule) update(state saveState) {
	s.state = state
	s.log.AllowPruning(state.prunable)
}

// leave is called with the tip from which the log is about to advance.
func (s *snapshotSchedule) leave(tip decisions.Tip) { s.before, s.stalling = tip, false }

// stalled takes the count of the stallTimer, and reports whether plan should be called.
func (s *snapshotSchedule) stalled(count uint) bool {
	s.stalling = s.saver.shared != nil && count >= stallsBeforeRescue
	return s.stalling
}

func (s *snapshotSchedule) plan(ctx context.Context) (err error) {
	s.log.KeepFrom(optional(ctx, s.saver.config.KeepFrom))
	if !s.task.free() {
		return nil
	}
	if s.onDemand = s.saver.onDemand(ctx); s.onDemand {
		if err := s.planOnDemand(ctx); err != nil {
			return err
		}
	}
	s.log.Unwanted(optional(ctx, s.saver.config.PruneTo))
	if height := s.log.Height(); height > s.planned {
		s.planned, err = height, s.planHeight(ctx, height)
	} else if s.stalling && !s.onDemand {
		s.stalling, err = false, s.planRescue(ctx, height)
	}
	if err == nil && s.task.free() && !s.state.busy {
		s.planLocal(ctx)
	}
	return err
}

// planHeight takes a shared snapshot at the heights at which the other members do. If the last one is
// still being saved, it doubles the interval, which keeps the heights aligned.
func (s *snapshotSchedule) planHeight(ctx context.Context, height uint64) error {
	if s.saver.app.persistent != nil { // its replay needs the members of a height after the snapshot
		if err := s.log.StoreEpochTip(ctx); err != nil {
			return err
		}
	}
	if s.saver.shared == nil || s.onDemand || height%s.saver.every != 0 {
		return nil
	}
	s.shortenStride(env.Now(ctx))
	if height%s.stride != 0 || !s.canShare() {
		return nil
	}
	if s.state.busy {
		s.stride *= 2
		return nil
	}
	return s.share()
}

// shortenStride halves the interval for as long as the last save would fit into it at the present
// pace. A replica that catches up outruns its saves. If it kept the long interval, it would seldom
// have a snapshot in common with the others.
func (s *snapshotSchedule) shortenStride(now time.Time) {
	every, interval := s.saver.every, now.Sub(s.intervalBegan)
	for s.intervalBegan = now; !s.state.busy && s.stride > every && s.state.took/time.Duration(s.stride/2/every) < interval; {
		s.stride /= 2
	}
}

// planRescue takes a shared snapshot at the tip if the chain has stalled while a member asks for one.
// The quorum may depend on that member, and the others may have no snapshot in common, since each
// skips heights while it saves. In a stall they all have the same tip.
func (s *snapshotSchedule) planRescue(ctx context.Context, height uint64) error {
	if s.state.busy {
		return nil
	}
	if err := s.loadBefore(); err != nil || !s.canShare() {
		return err
	}
	needed, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		latest, _ := s.saver.shared.Latest(tx)
		return s.askedAt.Get(tx) == height && latest.Index < height
	})
	if !needed {
		return err
	}
	return s.share()
}

// planLocal takes a local snapshot on request. An application that shares none also gets one in each
// interval and, if it is Persistent, in each epoch.
func (s *snapshotSchedule) planLocal(ctx context.Context) {
	height, every, wanted := s.log.Height(), s.saver.every, s.state.wanted > s.state.saved
	if stored := max(s.start.snapshot, min(s.start.resumed, height)); wanted && s.state.wanted <= stored {
		s.saver.change(ctx, func(state saveState) saveState { state.saved = max(state.saved, stored); return state })
		wanted = false
	}
	due := height/every > s.opened/every || s.saver.app.persistent != nil && s.log.Tip().Start-1 > s.opened
	if (due && (s.saver.shared == nil || s.onDemand) || wanted) && height >= s.start.resumed {
		s.open(nil)
	}
}

// canShare reports whether the application has the tip's state, and the tip before is known.
func (s *snapshotSchedule) canShare() bool {
	return s.before.Members() != nil && s.log.Height() >= s.start.resumed
}

func (s *snapshotSchedule) share() error {
	meta, err := encodeSharedMeta(s.before, s.log.Range().Find(s.log.Height()), s.log.Tip())
	if err == nil {
		s.open(meta)
	}
	return err
}

func (s *snapshotSchedule) open(meta []byte) {
	at := s.log.Tip()
	if meta == nil || !s.onDemand {
		s.opened = at.Height
	}
	s.task.start("the application to open a snapshot", func(ctx context.Context) (jobResult, error) {
		return noResult, s.saver.begin(ctx, at, meta)
	})
}
