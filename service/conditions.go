package service

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// The kinds of conditions that only a service has.
const (
	divergedKind       health.Kind = "diverged"
	notMemberKind      health.Kind = "not_member"
	restoredCopyKind   health.Kind = "restored_copy"
	slowDiskKind       health.Kind = "slow_disk"
	snapshotFailedKind health.Kind = "snapshot_failed"
	unsavedStateKind   health.Kind = "unsaved_state"
)

// clockSkewMax is the error of a clock above which a member warns.
const clockSkewMax = 10 * time.Second

// problems returns the conditions that need an operator's attention, at most one of each kind.
func (g *group) problems(tx *stm.Tx) (all []health.Condition) {
	add := func(kind health.Kind, serves bool, text string) {
		c := conditionOf(kind, text)
		c.Warning = serves
		all = append(all, c)
	}
	if err := g.applier.deferred.Get(tx); err != nil {
		all = append(all, health.Condition{Kind: snapshotFailedKind, Cause: fmt.Sprintf("the log grows, because the state cannot be saved: %v", err), Warning: true})
	}
	if err := g.applier.state.unsavedError(); err != nil {
		add(unsavedStateKind, true, err.Error())
	}
	if err := cmp.Or(g.quota.pause(tx), g.quota.shortage(tx)); err != nil {
		add(health.DiskFull, !g.quota.paused.Get(tx), err.Error())
	}
	if c := g.checkRules(tx); c.Kind != "" {
		all = append(all, c)
	} else if waiting := g.activator.waitsFor(tx); waiting != "" {
		add(health.WrongVersion, true, waiting)
	}
	if g.fitness.diverged(tx) {
		add(divergedKind, g.fitness.refusal(tx) == nil, g.fitness.divergence(tx)+"; "+divergedRemedy)
	}
	if text := g.copyWarning(tx); text != "" {
		add(restoredCopyKind, true, text)
	}
	if g.fitness.faster(tx) != nil {
		add(slowDiskKind, true, fmt.Sprintf("syncs on %s take over %v, and four times as long as on a quorum of the voters; check its disk", g.self, g.config.Timeout/10))
	}
	if text := g.clockProblem(tx); text != "" {
		add(health.WrongClock, true, text)
	}
	if err := g.config.Node.guard.failure.Get(tx); err != nil {
		all = append(all, process.Unguarded(err))
	}
	if c := process.CheckPeerLimits(tx, g.config.Node.config.Network); c.Kind != "" {
		all = append(all, c)
	}
	return all
}

func (g *group) checkRules(tx *stm.Tx) health.Condition {
	if h := g.host.Get(tx); h != nil {
		return process.CheckRules(h.Rules(tx))
	}
	return health.Condition{}
}

// clockProblem describes how this member's clock is contradicted, or returns "".
func (g *group) clockProblem(tx *stm.Tx) string {
	switch {
	case g.applier.time.last.Get(tx).stamp > stampOf(env.Time(tx).Add(clockSkewMax)):
		return fmt.Sprintf("the agreed time is over %v ahead of the clock of %s; correct that clock, or if it is right, use service.Now only for durations", clockSkewMax, g.self)
	case g.view.quorumOfOthers(tx, func(p probe) bool { return p.clockOffset(p.heard, clockSkewMax) != 0 }) != nil:
		return fmt.Sprintf("the clock of %s differs by over %v from those of a quorum of the voters; correct it", g.self, clockSkewMax)
	}
	return ""
}

// warnings returns Status.Warnings.
func (g *group) warnings(tx *stm.Tx) (all []string) {
	for _, c := range g.problems(tx) {
		all = append(all, textOf(c))
	}
	return all
}

// conditionOf takes the remedy from after the first semicolon of a text.
func conditionOf(kind health.Kind, text string) health.Condition {
	cause, remedy, _ := strings.Cut(text, "; ")
	return health.Condition{Kind: kind, Cause: cause, Remedy: remedy}
}

// textOf reverses conditionOf.
func textOf(c health.Condition) string { return strings.TrimPrefix(c.Error(), string(c.Kind)+": ") }

// copyWarning names a member whose key runs a copy, or returns "".
func (g *group) copyWarning(tx *stm.Tx) string {
	for _, m := range g.orderer.members(tx) {
		if p := g.probes.Get(tx)[m.ID]; p.saysEnded() && errors.Is(p.err, ErrOtherCluster) {
			return fmt.Sprintf("the key of %s runs a restored backup of %q; %s", m.ID, g.name, copyRemedy)
		}
	}
	return ""
}
