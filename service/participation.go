package service

import (
	"encoding/hex"
	"errors"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// away reports whether a peer has failed its pings for longer than a restart takes.
func (r *reporter) away(tx *stm.Tx, p probe) bool {
	return p.err != nil && p.failures > 1 && env.Time(tx).Sub(p.failingSince) >= stallTimeouts*r.config.Timeout
}

// participation judges the voters by their pings, which also go on while the service is idle.
func (r *reporter) participation(tx *stm.Tx) (all health.Participation) {
	voters := idsOf(votersOf(r.view.members(tx)))
	if len(voters) > 0 {
		all.Quorum = uint64(r.quorum(len(voters)))
	}
	for _, id := range voters {
		p, probed := r.view.probes.Get(tx)[id]
		v := health.Validator{Name: string(id), Key: hex.EncodeToString([]byte(id)), Weight: 1, Presence: health.PresenceUnknown, LastSeen: p.heard}
		switch {
		case id == r.self, probed && p.err == nil:
			v.Presence = health.PresenceActive
		case r.away(tx, p):
			v.Presence = health.PresenceAbsent
		}
		all.Validators = append(all.Validators, v)
	}
	return all
}

// failures returns the members that do not answer, and of those the ones that are away.
func (r *reporter) failures(tx *stm.Tx) (current, lasting []process.Failure) {
	for _, m := range r.view.membersWithAddresses(tx) {
		p := r.view.lastProbe(tx, m.ID)
		if !p.silent() || errors.Is(p.err, ErrNotMember) || errors.Is(p.err, ErrFenced) { // those are answers
			continue
		}
		failure := process.Failure{Address: m.Address, Err: p.err}
		current = append(current, failure)
		if r.away(tx, p) {
			lasting = append(lasting, failure)
		}
	}
	return current, lasting
}

// peerWarnings returns the conditions that are about other members. Status.Warnings leaves them out.
func (r *reporter) peerWarnings(tx *stm.Tx) []health.Condition {
	_, lasting := r.failures(tx)
	all := []health.Condition{process.CheckParticipation(r.participation(tx)), process.CheckFailures(lasting)}
	return slices.DeleteFunc(all, func(c health.Condition) bool { return c.Kind == "" })
}
