package raft

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// FixedProtocol returns the form of Raft that blockchain nodes run. Other new clusters should use
// [Protocol], which has another store and other messages. See also [AdoptStore].
//
// A member's position in Log.Members is its server number, and the host's direct messages are the
// encodings of [Wire]. Members cannot change, there are no backups, and snapshots are held in memory.
func FixedProtocol() host.Protocol { return fixedProtocol{logFamily()} }

type fixedProtocol struct{ host.LogFamily[*Server] }

// StandsFor reports whether these are the Table and the Recover of [Protocol]. Neither is a closure, so
// its code identifies it. The hook may be nil, as in a copy that leaves out this optional field.
func (p fixedProtocol) StandsFor(table, hook any) bool {
	code := func(f any) uintptr { return reflect.ValueOf(f).Pointer() }
	return code(table) == code(p.Table) && (code(hook) == 0 || code(hook) == code(p.Recover))
}

func (p fixedProtocol) New(c host.Config) (*host.Replica, error) {
	l := c.Log
	self := slices.IndexFunc(l.Members, func(m host.LogMember) bool { return m.ID == c.Self })
	_, durable := l.Machine.(host.DurableMachine)
	switch {
	case l.Machine == nil:
		return nil, fmt.Errorf("%w: Log.Machine is missing", host.ErrConfig)
	case self < 0 || len(l.Members) > ServersMax:
		return nil, fmt.Errorf("%w: Log.Members has %d members; it must include Self, %v, and the limit is %d", host.ErrConfig, len(l.Members), c.Self, ServersMax)
	case durable || l.Join || l.Group != "" || c.RequireState || slices.ContainsFunc(l.Members, func(m host.LogMember) bool { return m.Learner }):
		return nil, fmt.Errorf("%w: a DurableMachine, learners, Log.Join, Log.Group and RequireState need raft.Protocol", host.ErrConfig)
	}
	r := &replica{
		StateMachine: l.Machine,
		options: Options{
			Servers: 1<<len(l.Members) - 1, Election: c.Pace.First, Heartbeat: l.Heartbeat, Lease: l.Lease, Trailing: l.Trailing,
			EntryBytes: cmp.Or(l.CommandBytes, 1<<20), MessageBytes: cmp.Or(l.MessageBytes, 512<<10), FlightBytes: l.FlightBytes,
		},
		wiring:        rule.Wiring{Self: rule.Peer(self), Cluster: c.Cluster[:], Store: c.Store, Trace: c.Trace},
		snapshotEvery: cmp.Or(max(l.SnapshotEvery, 0), 10_000),
		events:        c.Events,
	}
	c.Log.Machine = r
	return p.LogFamily.New(c) // which checks the settings
}
