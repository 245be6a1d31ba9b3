package host

import (
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/stm"
)

// The removal of a member overrules its addition. A catch-up may take hours, so an operator who has
// added the wrong machine must not have to wait for it.

// runningChange is a call of ChangeMembers.
type runningChange struct {
	MemberChange
	removed *stm.Var[consensus.ID] // one of Add or Promote that another call waits to remove, or ""
}

// overrule ends the wait of the running change, if c removes a member which that adds or promotes. It returns
// the change that it has overruled, or nil.
func (mc *memberChanger) overrule(tx *stm.Tx, c MemberChange) *runningChange {
	running := mc.running.Get(tx)
	if running == nil {
		return nil
	}
	i := slices.IndexFunc(c.Remove, func(id consensus.ID) bool {
		return slices.Contains(running.Promote, id) || slices.ContainsFunc(running.Add, func(m LogMember) bool { return m.ID == id })
	})
	if i < 0 {
		return nil
	}
	if _, _, err := mc.membership.roster(tx).Plan(c.forRoster(), mc.protocol.numbers); err != nil { // a mistake must end nothing
		return nil
	}
	running.removed.Set(tx, c.Remove[i])
	return running
}

// checkRepetition refuses a change that would bring back a member which was removed between two of its attempts.
func (mc *memberChanger) checkRepetition(tx *stm.Tx, c MemberChange, now roster.Roster) error {
	for _, m := range c.Add {
		if c.Since > 0 && slices.Contains(now.Departed, m.ID) && mc.membership.goneBy(tx, m.ID, now) > c.Since {
			return logcore.Declined(replog.ErrInvalidTarget, "another change has removed %v since this one began", m.ID)
		}
	}
	return nil
}

// noteDepartures records the members that a new roster lacks, and forgets those that are no longer among its Departed.
func (ms *logMembership) noteDepartures(tx *stm.Tx, before, after roster.Roster) {
	departures := map[consensus.ID]uint64{}
	for _, id := range after.Departed {
		if before.Index(id) >= 0 {
			departures[id] = after.Version
		} else if version, known := ms.departures.Get(tx)[id]; known {
			departures[id] = version
		}
	}
	ms.departures.Set(tx, departures)
}

// goneBy returns the Version of a roster that has removed one of now.Departed. The roster does not store that, so
// after a restart the result may be too high. A caller then has to ask again, which does less harm than a return.
func (ms *logMembership) goneBy(tx *stm.Tx, id consensus.ID, now roster.Roster) uint64 {
	if version, known := ms.departures.Get(tx)[id]; known {
		return version
	}
	return now.Version
}
