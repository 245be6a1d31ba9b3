package service

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// stallTimeouts is how long a replica may wait for votes before it reports no quorum.
const stallTimeouts = 10

// conditions returns Status.Conditions: at most one of each kind, and warnings last.
func (g *group) conditions(tx *stm.Tx) []health.Condition {
	first := g.situation(tx)
	if first.Kind == "" {
		first = g.lagCondition(tx)
	}
	if g.sender.stopped.Get(tx) {
		first = process.Stopped()
	}
	if first.Kind == health.NoQuorum {
		failures, _ := g.failures(tx)
		general := health.Condition{Kind: first.Kind, Remedy: "start the missing members, or restore the connections to them"}
		first.Remedy = strings.TrimSuffix(process.BlameFailures(general, failures).Remedy+"; "+first.Remedy, "; ")
	}
	var all []health.Condition
	if first.Kind != "" {
		all = append(all, first)
	}
	problems := g.problems(tx)
	if first.Kind != health.NoQuorum { // which names the same members and causes
		problems = append(problems, g.peerWarnings(tx)...)
	}
	for _, warnings := range []bool{false, true} {
		for _, c := range problems {
			if c.Warning == warnings && c.Kind != first.Kind {
				all = append(all, c)
			}
		}
	}
	return withDisk(all, g.quota.own.Get(tx).warning)
}

// withDisk adds the result of process.CheckDisk, which may warn before the reserve is reached.
func withDisk(all []health.Condition, disk health.Condition) []health.Condition {
	if disk.Kind == "" {
		return all
	}
	i := slices.IndexFunc(all, func(c health.Condition) bool { return c.Kind == disk.Kind })
	if i < 0 {
		disk.Remedy = "delete data, or enlarge the disk"
		return append(all, disk)
	}
	all[i].Cause = disk.Cause + "; " + all[i].Cause
	return all
}

// state returns Status.State.
func (g *group) state(tx *stm.Tx) string { return textOf(g.situation(tx)) }

// situation says what the replica waits for. It has a Kind only if that keeps the replica from serving.
func (g *group) situation(tx *stm.Tx) health.Condition {
	if err := cmp.Or(g.standing(tx), g.disowned(tx, ErrNotMember)); errors.Is(err, ErrFenced) {
		return conditionOf(health.Halted, err.Error())
	} else if err != nil {
		return conditionOf(notMemberKind, err.Error())
	}
	if err := g.disowned(tx, ErrOtherCluster); err != nil {
		return conditionOf(health.WrongGenesis, err.Error())
	}
	if err := g.quota.pause(tx); err != nil {
		return conditionOf(health.DiskFull, err.Error())
	}
	if err := g.fitness.refusal(tx); err != nil {
		return conditionOf(divergedKind, err.Error())
	}
	if g.orderer.members(tx) == nil {
		return conditionOf(health.Starting, g.explainJoin(tx))
	}
	return g.progress(tx)
}

func (g *group) explainJoin(tx *stm.Tx) string {
	for _, m := range g.seeds() {
		if err := g.probes.Get(tx)[m.ID].err; err != nil {
			return fmt.Sprintf("waiting to join (%v)", err)
		}
	}
	if g.identity.Get(tx).Returning && (g.traits.Log || g.host.Get(tx) == nil) {
		return "waiting to join; a deleted replica must be removed from the cluster before it is added again"
	}
	return g.progress(tx).Cause
}

// progress is the situation of a replica that waits only for consensus.
func (g *group) progress(tx *stm.Tx) health.Condition {
	s := g.hostStatus(tx)
	if s.Log != nil && s.Log.SnapshotError != "" {
		s.Waiting += " (" + s.Log.SnapshotError + ")"
	}
	c := health.Condition{Cause: s.Explain(nil), Remedy: strings.TrimPrefix(g.remedy(tx), "; ")}
	lacksVotes := strings.HasPrefix(c.Cause, "no quorum")
	switch lost := g.lostQuorum(tx); {
	case len(lost) > 0:
		c.Kind = health.NoQuorum
		if !lacksVotes { // the rules may not be waiting for votes yet
			c.Cause += fmt.Sprintf("; no quorum can be reached: no answer from %v", lost)
		}
	case !s.Running || g.traits.Log && s.Leader < 0:
		c.Kind = health.Starting
	case !g.traits.Log && lacksVotes && env.Time(tx).Sub(s.Since) > stallTimeouts*g.config.Timeout: // voters may answer pings only
		c.Kind = health.NoQuorum
	}
	return c
}
