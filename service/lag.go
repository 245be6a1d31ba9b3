package service

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// lagTimeouts is how long a replica may take to apply what a peer has applied, and still be ready.
const lagTimeouts = 10

// lagTimer times how long this replica takes to reach an index that a peer has reported. A distance in
// entries would say little, since their rate and cost vary.
type lagTimer struct {
	target  uint64
	since   time.Time
	overdue bool // the target was not reached in time
	keptUp  bool // the previous target was
}

// after returns the timer after a peer's answer, given the index that this replica has applied.
func (l lagTimer) after(answer probe, applied uint64, limit time.Duration) lagTimer {
	if applied >= min(l.target, answer.applied) {
		return lagTimer{target: answer.applied, since: answer.heard, keptUp: !l.since.IsZero() && !l.overdue}
	}
	l.overdue = answer.heard.Sub(l.since) > limit
	return l
}

func (l lagTimer) behind(applied uint64) bool { return applied < l.target && (l.overdue || !l.keptUp) }

// lagCondition returns health.Behind while this replica catches up with a correct voter, health.Starting
// until it can tell, or else the zero value.
func (r *reporter) lagCondition(tx *stm.Tx) health.Condition {
	applied := r.view.height(tx)
	voters := r.view.voters(tx)
	unknown := slices.DeleteFunc(slices.Clone(voters), func(id ID) bool {
		p := r.view.lastProbe(tx, id)
		return id == r.self || !p.heard.IsZero() || p.failures >= attemptTimeouts
	})
	if len(unknown) > 0 && len(voters)-len(unknown) < r.quorum(len(voters)) {
		return health.Condition{Kind: health.Starting, Cause: fmt.Sprintf("waiting to learn the progress of %v", unknown)}
	}
	ahead := r.view.answering(tx, voters, func(p probe) bool { return p.lag.behind(applied) })
	if len(ahead) == 0 || len(ahead) < r.witnesses(len(voters)) {
		return health.Condition{}
	}
	return health.Condition{
		Kind:   health.Behind,
		Cause:  fmt.Sprintf("this member is at index %d, and is catching up with %v", applied, ahead),
		Remedy: "wait, and check its disk, its links and its Apply if the lag does not shrink",
	}
}
