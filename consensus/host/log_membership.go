package host

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// logMembership owns the member list that clients and transports see. The set has exactly the members
// of the identity's roster. The contacts include a removed member until its farewell expires.
type logMembership struct {
	config *Config
	core   *logcore.Core

	identity   *stm.Var[*roster.Identity] // as stored
	set        *stm.Var[*consensus.Set]   // nil without members
	contacts   *stm.Var[*consensus.Set]   // see publishContacts
	farewells  *stm.Var[[]farewell]
	introduced *stm.Var[[]LogMember]             // since the roster last changed; see Log.Introduce
	departures *stm.Var[map[consensus.ID]uint64] // see goneBy
}

func newLogMembership(c *Config, core *logcore.Core) *logMembership {
	return &logMembership{
		config: c, core: core, identity: stm.NewVar(new(roster.Identity)).Label("log members"),
		set: stm.NewVar[*consensus.Set](nil), contacts: stm.NewVar[*consensus.Set](nil), farewells: stm.NewVar[[]farewell](nil),
		introduced: stm.NewVar[[]LogMember](nil), departures: stm.NewVar[map[consensus.ID]uint64](nil),
	}
}

func (ms *logMembership) roster(tx *stm.Tx) roster.Roster { return ms.identity.Get(tx).Roster }

func (ms *logMembership) Members(tx *stm.Tx) (members []LogMember) {
	r := ms.roster(tx)
	for _, m := range r.Members {
		members = append(members, LogMember{ID: m.ID, Meta: m.Meta, Learner: !r.Config.Has(m.Number)})
	}
	return members
}

func (ms *logMembership) Peers(tx *stm.Tx) []LogMember {
	r, peers := ms.roster(tx), ms.Members(tx)
	for _, m := range slices.Concat(ms.config.Log.Members, ms.introduced.Get(tx)) {
		if r.Index(m.ID) < 0 && !slices.Contains(r.Departed, m.ID) {
			peers = append(peers, m)
		}
	}
	return slices.DeleteFunc(peers, func(m LogMember) bool { return m.ID == ms.config.Self })
}

func (ms *logMembership) Leader(tx *stm.Tx) (consensus.ID, bool) {
	if p, known := ms.core.Leader(tx); known && ms.identity.Get(tx).Active() {
		id := ms.roster(tx).ID(p)
		return id, id != ""
	}
	return "", false
}

// publish replaces the identity, and all that follows from its roster. It returns the previous roster.
func (ms *logMembership) publish(tx *stm.Tx, id *roster.Identity) roster.Roster {
	before := ms.roster(tx)
	ms.identity.Set(tx, id)
	if id.Roster.Version != before.Version {
		ms.introduced.Set(tx, nil)
		ms.noteDepartures(tx, before, id.Roster)
	}
	var members []consensus.Member
	for _, m := range id.Roster.Members {
		members = append(members, consensus.Member{ID: m.ID, Weight: 1})
	}
	set, _ := consensus.NewSet(members...) // nil if there are none
	ms.set.Set(tx, set)
	farewells := slices.Clip(ms.farewells.Get(tx))
	for _, m := range before.Members {
		if id.Roster.Index(m.ID) < 0 {
			farewells = append(farewells, farewell{m.ID, env.Time(tx).Add(ms.config.Pace.First)})
		}
	}
	ms.publishContacts(tx, farewells)
	return before
}

// publishNonces replaces the identity by one with the same roster.
func (ms *logMembership) publishNonces(ctx context.Context, id *roster.Identity) {
	ms.identity.Store(ctx, id)
}

// farewell keeps the sessions with a removed member for a moment, so that it learns of its removal.
type farewell struct {
	id    consensus.ID
	until time.Time
}

func (ms *logMembership) expireFarewells(tx *stm.Tx) {
	if farewells := ms.farewells.Get(tx); len(farewells) > 0 {
		ms.publishContacts(tx, farewells)
	}
}

// publishContacts names the replicas that the sessions admit.
func (ms *logMembership) publishContacts(tx *stm.Tx, farewells []farewell) {
	farewells = slices.DeleteFunc(slices.Clone(farewells), func(f farewell) bool { return f.until.Before(env.Time(tx)) })
	ms.farewells.Set(tx, farewells)
	contacts := []consensus.Member{{ID: ms.config.Self, Weight: 1}}
	for _, m := range ms.Peers(tx) {
		contacts = append(contacts, consensus.Member{ID: m.ID, Weight: 1})
	}
	for _, f := range farewells {
		if m := (consensus.Member{ID: f.id, Weight: 1}); !slices.Contains(contacts, m) {
			contacts = append(contacts, m)
		}
	}
	if set, err := consensus.NewSet(contacts...); err == nil { // too many farewells expire by themselves
		ms.contacts.Set(tx, set)
	}
}
