package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func (l *logDriver) run(ctx context.Context) (err error) {
	if !l.core.Claim(ctx) {
		return fmt.Errorf("%w: Run was called before: make a new Replica", ErrConfig)
	}
	defer func() {
		if errors.Is(err, replog.ErrDataLost) {
			err = logDataLost{err}
		}
		l.core.Stop(ctx, err)
	}()
	app, err := l.openApp(ctx)
	if err != nil {
		return err
	}
	id, err := l.store.openIdentity(ctx, max(app.position.Index, app.resume))
	if err != nil {
		return err
	}
	if err := app.start(ctx, id.First); err != nil {
		return err
	}
	if err := stm.Do(ctx, func(tx *stm.Tx) error { l.app.Set(tx, app); return l.peers.publishIdentity(tx, id) }); err != nil {
		return err
	}
	if app.durable != nil {
		defer app.snapshots.Recall(ctx)
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("members", l.peers.followRoster)
		s.Go("tick", l.monitor.tick)
		s.Go("snapshots", func(ctx context.Context) error { return app.keepSnapshots(ctx, s) })
		if app.durable != nil {
			s.Go("sync requests", app.serveSyncRequests)
		}
		if l.config.Log.Replay {
			s.Go("replay", app.replayAndRecord)
		}
		return l.runRules(ctx, app)
	})
}

// openApp finds the position from which the replica continues. It changes nothing.
func (l *logDriver) openApp(ctx context.Context) (_ *logApp, err error) {
	a := &logApp{
		config: l.config, protocol: l.protocol, core: l.core, store: l.store, membership: l.membership, peers: l.peers, readers: l.readers,
		shots: l.shots, machine: l.config.Log.Machine, roster: stm.NewVar(roster.Roster{}),
	}
	if err := store.CheckRestored(l.config.Store); err != nil {
		return nil, err
	}
	if a.durable, _ = a.machine.(DurableMachine); a.durable != nil {
		if a.resume, err = a.durable.AppliedIndex(ctx); err != nil {
			return nil, fmt.Errorf("consensus: the state machine's index: %w", err)
		}
	}
	a.resumed, a.executed = stm.NewVar(a.resume), stm.NewVar(uint64(0))
	if a.snapshots, err = snapshot.OpenKeeper(l.config.Store, l.store.key(logSnapshotKeys), streamedApp{a.machine}); err != nil {
		return nil, err
	}
	if a.backups, err = snapshot.Open(l.config.Store, l.store.key(logBackupKeys)); err != nil {
		return nil, err
	}
	if a.position, err = loadLogRecord[logPosition](l.store, logPositionKey); err != nil {
		return nil, err
	}
	latest, err := stm.Query(ctx, func(tx *stm.Tx) snapshot.Manifest { m, _ := a.snapshots.Latest(tx); return m })
	if latest.Index >= max(a.position.Index, 1) {
		a.position, err = decodeLogRecord[logPosition](l.store, latest.Meta)
	}
	return a, err
}

// logDataLost makes a replog.ErrDataLost match ErrDataLost too.
type logDataLost struct{ error }

func (e logDataLost) Unwrap() []error { return []error{e.error, ErrDataLost} }

// runRules waits until this replica has joined, and then runs its rules.
func (l *logDriver) runRules(ctx context.Context, app *logApp) error {
	id, err := stm.Query(ctx, func(tx *stm.Tx) *roster.Identity {
		id := l.membership.identity.Get(tx)
		tx.Check(id.Joined())
		return id
	})
	if err != nil {
		return err
	}
	from := app.position
	return l.protocol.run(ctx, l.core, app, l.store.tableName(), logSetup(ctx, l.config, id), l.protocol.wiring(l.config, id), func(tx *stm.Tx) (first []any) {
		l.core.Voters.Set(tx, id.Roster.Config)
		if from.Index > 0 {
			first = append(first, from.install())
		}
		return append(first, replog.Peers{Members: l.membership.roster(tx).Numbers()})
	})
}

func logSetup(ctx context.Context, config *Config, id *roster.Identity) replog.Setup {
	c := config.Log
	var quiet func(*rule.Tx) time.Duration
	if c.Quiet != nil {
		quiet = func(tx *rule.Tx) time.Duration { return c.quietPause(tx.Outer(), config.Pace.First/2) }
	}
	return replog.Setup{
		Voters: id.First.Config.Voters, Election: config.Pace.First, Heartbeat: c.Heartbeat, Lease: c.Lease,
		EntryBytes: 1 + max(c.CommandBytes, roster.BytesMax), MessageBytes: c.MessageBytes, FlightBytes: c.FlightBytes,
		Random: env.Rand(ctx).Float64, Quiet: quiet,
	}
}

func (p *logProtocol) wiring(config *Config, id *roster.Identity) rule.Wiring {
	return rule.Wiring{
		Self: id.Self.Number, Cluster: fmt.Appendf(nil, "log/%x", id.Roster.Origin), Store: config.Store, Trace: config.Trace,
		WriteBytes: func(m rule.Message) int {
			if m.From != rule.Host {
				return p.writeBytes(m)
			}
			proposal, _ := m.Body.(replog.Propose)
			return logcore.EntryOverhead + len(proposal.Data)
		},
	}
}
