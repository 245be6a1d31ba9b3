package raft

import (
	"bytes"
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// StateMachine is what is replicated. It is called by one task. It owns the bytes that it is
// given, and may reuse those that it returns.
type StateMachine interface {
	// Apply carries out a command. All replicas call it with the same commands in the same order, so its effect must depend on them alone.
	// The result goes to whoever proposed the command here. An error stops the replica.
	Apply(ctx context.Context, at Index, command []byte) (result any, err error)

	// Snapshot is the state after what was applied, of any size. The replica keeps the last one in memory.
	Snapshot(ctx context.Context) ([]byte, error)

	// Restore replaces the state.
	Restore(ctx context.Context, snapshot []byte) error
}

// SnapshotBytesMax is the largest snapshot that is written at once. A [Replica] stores larger ones in
// chunks. It bounds the snapshots of a [Table] with a host of its own.
const SnapshotBytesMax = 12 << 20

// Config is what a Replica is made with.
type Config struct {
	Options
	Self          rule.Peer
	Cluster       []byte      // whose log this is: a store of another cluster refuses to start
	Store         store.Store // under keys that begin with "rule/raft". Nil is for tests: nothing survives, so the server must never restart
	Machine       StateMachine
	SnapshotEvery int // entries; default 10,000
	Trace         trace.Tracer[rule.Fired]
}

// Replica is a server with its state machine. All methods may be called from any task; Run belongs to one, and is called once.
//
// Deprecated: Use package service, or the New method of [Protocol]. Neither opens a Replica's
// store, so an existing cluster keeps using Replica.
type Replica struct {
	config Config
	core   *logcore.Core

	restoring Index // of the snapshot that the state machine is given; belongs to its task
}

// New makes a replica. ErrConfig says what is missing or cannot work.
//
// Deprecated: Use package service, or the New method of [Protocol]. Neither opens a Replica's
// store, so an existing cluster keeps using Replica.
func New(c Config) (*Replica, error) {
	c.Options, c.Cluster = c.orDefault(), bytes.Clone(c.Cluster)
	if err := c.validate(); err != nil {
		return nil, err
	}
	if c.SnapshotEvery <= 0 {
		c.SnapshotEvery = 10_000
	}
	name := func(_ *stm.Tx, p rule.Peer) string { return fmt.Sprintf("server %d", p) }
	return &Replica{config: c, core: logcore.New(logcore.Config{Election: c.Election, FlightBytes: c.FlightBytes, ErrStopped: ErrStopped, Name: name})}, nil
}

// Run takes part until ctx ends, the store or the state machine fails, or the server turns out to
// have lost data (ErrDataLost). A second call fails with ErrConfig.
func (r *Replica) Run(ctx context.Context) (err error) {
	if !r.core.Claim(ctx) {
		return fmt.Errorf("%w: Run was called before: make a new Replica", ErrConfig)
	}
	defer func() { r.core.Stop(ctx, err) }()
	return r.run(ctx)
}

func (r *Replica) run(ctx context.Context) error {
	c := r.config
	if c.Random == nil {
		c.Random = env.Rand(ctx).Float64
	}
	m, err := openMachine(ctx, r)
	if err != nil {
		return err
	}
	rules := table(c.Options, replicaHost, ruleClient[replog.Propose](), []rule.Rule[*server]{ruleStored(), ruleArriving()})
	wiring := rule.Wiring{Self: c.Self, Cluster: c.Cluster, Store: c.Store, Trace: c.Trace, WriteBytes: writeBytes, DrainBytes: turnBytes}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("store snapshots", m.storeSnapshots)
		return logcore.Run(ctx, r.core, rules, wiring, m, m.first)
	})
}

// Owed takes what there is to send to another server, in this order: see [Wire]. Nothing is lost by the replica if it is lost by the network.
func (r *Replica) Owed(tx *stm.Tx, to rule.Peer) []any { return r.core.Take(tx, to) }

// Receive takes what another server has sent. It retries while there is no room; before and after Run it is lost.
func (r *Replica) Receive(tx *stm.Tx, from rule.Peer, ms ...any) error {
	if from >= ServersMax || from == r.config.Self {
		return fmt.Errorf("%w: a message from %v", ErrConfig, from)
	}
	for _, m := range ms {
		switch m.(type) {
		case termed, petition, preVoted:
		default:
			return fmt.Errorf("%w: %T from %v is no message of Wire", ErrConfig, m, from)
		}
	}
	return r.core.Offer(tx, from, ms...)
}

// Leader is who leads, as far as this server knows. It knows of nobody while its disk is stalled, and after Run has ended.
func (r *Replica) Leader(tx *stm.Tx) (rule.Peer, bool) { return r.core.Leader(tx) }

// Applied is the last entry that the state machine has.
func (r *Replica) Applied(tx *stm.Tx) Index { return r.core.Applied.Get(tx) }

// SnapshotErr returns nil.
//
// Deprecated: A Replica no longer skips large snapshots.
func (r *Replica) SnapshotErr(*stm.Tx) error { return nil }
