package raft

import (
	"context"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/trace"
)

// SnapshotBytesMax is the largest snapshot that is written at once. [FixedProtocol] stores larger ones
// in chunks. It bounds the snapshots of a [Table] with a host of its own.
const SnapshotBytesMax = 12 << 20

// replica is a server of [FixedProtocol]. The host gets it as its state machine, and leaves the rules,
// the store and the snapshots to it.
type replica struct {
	host.StateMachine
	options       Options
	wiring        rule.Wiring // Self, Cluster, Store and Trace
	snapshotEvery int         // entries
	events        trace.Tracer[host.Event]
}

// RunFixed implements logcore.Fixed.
func (r *replica) RunFixed(ctx context.Context, core *logcore.Core) error {
	options, wiring := r.options, r.wiring
	if options.Random == nil {
		options.Random = env.Rand(ctx).Float64
	}
	wiring.WriteBytes, wiring.DrainBytes = writeBytes, turnBytes
	m, err := openMachine(ctx, r, core)
	if err != nil {
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("store snapshots", m.storeSnapshots)
		return logcore.Run(ctx, core, replicaTable(options), wiring, m, m.first)
	})
}

func replicaTable(o Options) rule.Table[*server] {
	return table(o, replicaHost, ruleClient[replog.Propose](), []rule.Rule[*server]{ruleStored(), ruleArriving()})
}
