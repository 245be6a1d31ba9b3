package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/stm"
)

// The removal of a member overrules its addition. A catch-up may take hours, so an operator who has added the
// wrong machine must not have to wait for it. Under a log, package host does the same.

// announceRemoval shows a change that removes members to the request that holds approver.changing, until end is called.
func (ap *approver) announceRemoval(ctx context.Context, c *parsedChange) (end func()) {
	if len(c.Remove) == 0 {
		return func() {}
	}
	stm.Commit(ctx, func(tx *stm.Tx) { ap.removals.Set(tx, append(slices.Clip(ap.removals.Get(tx)), c)) })
	return func() {
		stm.Commit(ctx, func(tx *stm.Tx) {
			ap.removals.Set(tx, slices.DeleteFunc(slices.Clone(ap.removals.Get(tx)), func(other *parsedChange) bool { return other == c }))
		})
	}
}

// overruled returns an error if a valid request waits to remove a member that c adds or promotes.
func (ap *approver) overruled(tx *stm.Tx, m membership, c parsedChange) error {
	for _, removal := range ap.removals.Get(tx) {
		for _, id := range removal.Remove {
			contradicts := hasMember(c.Add, id) || slices.Contains(c.Promote, id)
			if contradicts && m.check(*removal, ap.applier.active.Get(tx)) == nil {
				return fmt.Errorf("%w: another change removes %s", ErrInvalid, id)
			}
		}
	}
	return nil
}

// noteDepartures records the Version by which each of after.Departed has left. The membership does not store that,
// so after a restart it may be too high. A caller then has to ask again, which does less harm than a return.
func (r *blockRoster) noteDepartures(tx *stm.Tx, before, after membership) {
	departures := map[ID]uint64{}
	for _, id := range after.Departed {
		version, known := r.departures.Get(tx)[id]
		if !known || hasMember(before.Members, id) {
			version = after.Version
		}
		departures[id] = version
	}
	r.departures.Set(tx, departures)
}

// checkRepetition refuses a change that would bring back a member which was removed since its call began. See sinceName.
func (r *blockRoster) checkRepetition(tx *stm.Tx, c parsedChange, since uint64) error {
	for _, m := range c.Add {
		gone := !hasMember(r.membership.Get(tx).Members, m.ID)
		if since > 0 && gone && r.departures.Get(tx)[m.ID] >= since {
			return fmt.Errorf("%w: another change has removed %s since this one began", ErrInvalid, m.ID)
		}
	}
	return nil
}
