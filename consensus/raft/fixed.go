package raft

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/trace"
)

// FixedProtocol returns Raft for the consensus host with the store and the messages of a [Replica], so
// that a running cluster of those can move to the host one server at a time. New clusters should use
// [Protocol].
//
// A member's position in Log.Members is its server number, and the host's direct messages are the
// encodings of [Wire]. Members cannot change, there are no backups, and snapshots are held in memory.
func FixedProtocol() host.Protocol { return fixedProtocol{logFamily()} }

type fixedProtocol struct{ host.LogFamily[*Server] }

// StandsFor reports whether these are the Table and the Recover of [Protocol]. Neither is a closure, so
// its code identifies it. The hook may be nil, as in a copy of the fields that v0.2.0 had.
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
	m := &fixedMachine{StateMachine: l.Machine, events: c.Events}
	var err error
	m.replica, err = New(Config{
		Options: Options{
			Servers: 1<<len(l.Members) - 1, Election: c.Pace.First, Heartbeat: l.Heartbeat, Lease: l.Lease, Trailing: l.Trailing,
			EntryBytes: cmp.Or(l.CommandBytes, 1<<20), MessageBytes: cmp.Or(l.MessageBytes, 512<<10), FlightBytes: l.FlightBytes,
		},
		Self: rule.Peer(self), Cluster: c.Cluster[:], Store: c.Store, Machine: bufferedMachine{m}, SnapshotEvery: l.SnapshotEvery, Trace: c.Trace,
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", host.ErrConfig, err)
	}
	c.Log.Machine = m
	return p.LogFamily.New(c)
}

// fixedMachine has the host run a Replica.
type fixedMachine struct {
	host.StateMachine
	replica *Replica
	events  trace.Tracer[host.Event]
}

// RunFixed implements logcore.Fixed.
func (m *fixedMachine) RunFixed(ctx context.Context, core *logcore.Core) error {
	m.replica.core = core
	return m.replica.run(ctx)
}

// bufferedMachine is the host's state machine as a [StateMachine].
type bufferedMachine struct{ *fixedMachine }

func (m bufferedMachine) Apply(ctx context.Context, at Index, command []byte) (any, error) {
	result, err := m.StateMachine.Apply(ctx, at, command)
	if err == nil && m.events.On() {
		m.events.Emit(ctx, host.Event{Kind: host.EventDecided, Height: at, Round: m.replica.core.Leadership.Load(ctx).Term})
	}
	return result, err
}

func (m bufferedMachine) Snapshot(ctx context.Context) ([]byte, error) {
	view, err := m.OpenSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	var b bytes.Buffer
	err = view.Save(ctx, &b)
	return b.Bytes(), err
}

func (m bufferedMachine) Restore(ctx context.Context, data []byte) error {
	return m.RestoreSnapshot(ctx, m.replica.restoring, bytes.NewReader(data))
}
