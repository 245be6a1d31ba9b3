package service

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/audit"
	"github.com/synodkit/synod/stm"
)

// auditDue reports whether the agreed time has entered another audit period since the last commit.
func (a *applier) auditDue(ctx context.Context) bool {
	period := uint64(a.auditor.Period.Load(ctx))
	return a.locked.now/period != a.locked.before/period
}

// startAudit has the current state hashed in the background.
func (a *applier) startAudit(ctx context.Context) {
	index := a.locked.sessions.Clock
	if a.state.auditsEntries {
		index = a.locked.index
	}
	if a.locked.level.sparse() && a.state.scheme != 0 && a.locked.sessions.Clock > 0 {
		a.auditor.Start(ctx, index, func() (audit.View, error) { return a.state.open(ctx, a.state.auditForm) })
	}
}

// auditWhenIdle covers the last commands before a pause, in which the agreed time stands still.
func (a *applier) auditWhenIdle(ctx context.Context) error {
	for {
		before := a.clock.Load(ctx)
		if err := env.Sleep(ctx, a.auditor.Period.Load(ctx)/2); err != nil {
			return err
		}
		if a.clock.Load(ctx) == before {
			_ = a.exclusive(ctx, func(ctx context.Context) error { a.startAudit(ctx); return nil }) // Sleep checks ctx
		}
	}
}

// divergence returns a description if a reachable member's state differs from the others', or "".
func (r *reporter) divergence(tx *stm.Tx, id ID, members []Member) string {
	suspect, current := r.announcer.announced(tx, id)
	if !current || len(suspect.digests) == 0 && !suspect.diverged {
		return ""
	}
	var all [][]audit.Digest
	for _, m := range members {
		if a, current := r.announcer.announced(tx, m.ID); current && a.scheme == suspect.scheme && (m.ID == id || !m.Learner || !r.traits.Byzantine) {
			all = append(all, a.digests)
		}
	}
	if index, found := audit.Dissent(suspect.digests, all, r.witnesses(len(votersOf(members)))); found {
		return fmt.Sprintf("service: %s has diverged: its state after %s %d differs from that of other members", id, r.fitness.unit, index)
	}
	if suspect.diverged { // the digests that have shown it may be gone
		return fmt.Sprintf("service: %s has diverged: it has found that its state differs from a quorum's", id)
	}
	return ""
}
