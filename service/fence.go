package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/stm"
)

// heirError is an ErrFenced that names its heir: a voter whose key and address now serve a cluster that
// was restored from this one's backup. That may be a trial, so the fence ends if the voter returns.
type heirError struct {
	error
	heir ID
}

func (e heirError) Unwrap() error { return e.error }

// heirOf returns the heir that an error names, or "".
func heirOf(err error) ID {
	e, _ := errors.AsType[heirError](err)
	return e.heir
}

// errFenced returns the refusal of a fenced replica.
func (g *group) errFenced(heir ID) error {
	if heir == "" {
		return fmt.Errorf("%w: %s has left %q for good", ErrFenced, g.self, g.name)
	}
	return heirError{fmt.Errorf("%w: %s has left %q, since a backup was restored with the key of %s; if that was a trial, start that member on its own directory again",
		ErrFenced, g.self, g.name, heir), heir}
}

// returned reports whether an heir answers as a replica of this cluster again. It may be fenced because of
// another heir. An answer without commands does not count, since it may come from an empty directory.
func (g *group) returned(tx *stm.Tx, heir ID) bool {
	p, probed := g.probes.Get(tx)[heir]
	other := heirOf(p.err)
	return heir == g.self || probed && (p.err == nil && p.commands > 0 || other != "" && other != heir)
}

// dueFence returns the values of identity.Fenced and identity.Heir that follow from the voters' last answers.
// A fence needs the report of a correct voter, and is final unless it names an heir.
func (g *group) dueFence(tx *stm.Tx) (fenced bool, heir ID) {
	reports, voters := g.refusals(tx, ErrFenced, 1)
	var final int
	var heirs []ID
	for _, report := range reports {
		if heir := heirOf(report); heir == "" {
			final++
		} else if hasMember(g.orderer.members(tx), heir) && !g.returned(tx, heir) {
			heirs = append(heirs, heir)
		}
	}
	id, needed := g.identity.Get(tx), max(g.witnesses(voters), 1)
	switch {
	case id.Fenced && id.Heir == "", final >= needed:
		return true, ""
	case id.Fenced && !g.returned(tx, id.Heir):
		return true, id.Heir
	case final+len(heirs) >= needed:
		return true, heirs[0]
	}
	return false, ""
}

// reviewFence stores the result of dueFence, if that has changed.
func (g *group) reviewFence(ctx context.Context) error {
	unchanged := func(tx *stm.Tx) bool {
		fenced, heir := g.dueFence(tx)
		id := g.identity.Get(tx)
		return fenced == id.Fenced && heir == id.Heir
	}
	if peek(ctx, unchanged) {
		return nil
	}
	return g.changeIdentity(ctx, func(id *identity) { // again, since Replica.Fence may have run meanwhile
		update(ctx, func(tx *stm.Tx) { id.Fenced, id.Heir = g.dueFence(tx) })
	})
}
