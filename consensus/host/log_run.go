package host

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// A log's keys, apart from its rules', are "log/GROUP/" and one of these. The protocol's name is
// not part of them, so that another protocol notices the store instead of starting empty beside it.
const (
	logIdentityKey  = "identity"
	logProtocolKey  = "protocol"
	logPositionKey  = "position" // up to which a DurableMachine was synced
	logSnapshotKeys = "snapshots/"
	logBackupKeys   = "backup/" // while one is exported or imported
)

func (l *logDriver) key(name string) string { return "log/" + l.config.Log.Group + "/" + name }

func (l *logDriver) tableName() string {
	return strings.TrimSuffix(l.protocol.name+"/"+l.config.Log.Group, "/")
}

// rulesHaveRun reports whether the store has any state of this log's rules.
func (l *logDriver) rulesHaveRun() (bool, error) {
	prefix := "rule/" + l.tableName()
	for _, err := range l.config.Store.Scan([]byte(prefix+"\x00"), []byte(prefix+"\x01")) {
		return err == nil, err
	}
	return false, nil
}

// loadLogRecord returns a stored record, or its zero value if there is none.
func loadLogRecord[T any](l *logDriver, name string) (record T, _ error) {
	raw, err := l.config.Store.Get([]byte(l.key(name)))
	if errors.Is(err, store.ErrNotFound) {
		return record, nil
	}
	if err == nil {
		record, err = decodeLogRecord[T](l, raw)
	}
	if err != nil {
		return record, fmt.Errorf("consensus: reading %q: %w", l.key(name), err)
	}
	return record, nil
}

func decodeLogRecord[T any](l *logDriver, raw []byte) (T, error) {
	decoded, err := l.records.Decode(raw)
	record, ok := decoded.(T)
	if err == nil && !ok {
		err = fmt.Errorf("consensus: found a %T instead of a %T", decoded, record)
	}
	return record, err
}

func (l *logDriver) recordBatch(name string, record any) *store.Batch {
	b := new(store.Batch)
	b.Put([]byte(l.key(logProtocolKey)), []byte(l.protocol.name))
	b.Put([]byte(l.key(name)), l.records.Append(nil, record))
	return b
}

func (l *logDriver) saveRecord(ctx context.Context, name string, record any) error {
	return loop.Commit(ctx, l.config.Store, l.recordBatch(name, record))
}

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
	id, err := l.openIdentity(ctx, app)
	if err != nil {
		return err
	}
	if err := app.start(ctx, id.First); err != nil {
		return err
	}
	if err := stm.Do(ctx, func(tx *stm.Tx) error { l.app.Set(tx, app); return l.publishIdentity(tx, id) }); err != nil {
		return err
	}
	if app.durable != nil {
		defer app.snapshots.Recall(ctx)
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("members", l.followRoster)
		s.Go("tick", l.tick)
		s.Go("snapshots", func(ctx context.Context) error { return app.keepSnapshots(ctx, s) })
		return l.runRules(ctx, app)
	})
}

// logDataLost makes a replog.ErrDataLost match ErrDataLost too.
type logDataLost struct{ error }

func (e logDataLost) Unwrap() []error { return []error{e.error, ErrDataLost} }

// runRules waits until this replica has joined, and then runs its rules.
func (l *logDriver) runRules(ctx context.Context, app *logApp) error {
	id, err := stm.Query(ctx, func(tx *stm.Tx) *roster.Identity {
		id := l.peers.identity.Get(tx)
		tx.Check(id.Joined())
		return id
	})
	if err != nil {
		return err
	}
	from := app.position
	return l.protocol.run(ctx, l.core, app, l.tableName(), l.setup(ctx, id), l.wiring(id), func(tx *stm.Tx) (first []any) {
		l.core.Voters.Set(tx, id.Roster.Config)
		if from.Index > 0 {
			first = append(first, from.install())
		}
		return append(first, replog.Peers{Members: l.roster(tx).Numbers()})
	})
}

func (l *logDriver) setup(ctx context.Context, id *roster.Identity) replog.Setup {
	c := l.config.Log
	return replog.Setup{
		Voters: id.First.Config.Voters, Election: l.config.Pace.First, Heartbeat: c.Heartbeat, Lease: c.Lease,
		EntryBytes: 1 + max(c.CommandBytes, roster.BytesMax), MessageBytes: c.MessageBytes, FlightBytes: c.FlightBytes,
		Random: env.Rand(ctx).Float64,
	}
}

func (l *logDriver) wiring(id *roster.Identity) rule.Wiring {
	return rule.Wiring{
		Self: id.Self.Number, Cluster: fmt.Appendf(nil, "log/%x", id.Roster.Origin), Store: l.config.Store, Trace: l.config.Trace,
		WriteBytes: func(m rule.Message) int {
			if m.From != rule.Host {
				return l.protocol.writeBytes(m)
			}
			p, _ := m.Body.(replog.Propose)
			return logcore.EntryOverhead + len(p.Data)
		},
	}
}

// openIdentity checks whose store this is, and founds the cluster at the first start.
func (l *logDriver) openIdentity(ctx context.Context, app *logApp) (*roster.Identity, error) {
	c := l.config
	id, err := loadLogRecord[roster.Identity](l, logIdentityKey)
	if err != nil {
		return nil, err
	}
	if id.Joined() {
		return &id, l.checkIdentity(&id)
	}
	used, err := l.rulesHaveRun()
	switch at := max(app.position.Index, app.resume); {
	case err != nil:
		return nil, err
	case at > 0:
		return nil, fmt.Errorf("%w: there is state up to entry %d but no log; empty both, or repeat an interrupted Bootstrap", replog.ErrDataLost, at)
	case used:
		return nil, fmt.Errorf("%w: the store has a log of %s without a member list, so another form of the protocol wrote it", ErrOtherCluster, l.protocol.name)
	case c.Log.Join && len(c.Log.Members) == 0:
		return nil, fmt.Errorf("%w: Log.Join needs Log.Members to learn the membership from", ErrConfig)
	case c.Log.Join:
		return &id, nil
	case c.RequireState:
		return nil, fmt.Errorf("%w: the store is empty, and RequireState is set", replog.ErrDataLost)
	}
	if id, err = l.found(ctx, nil); err != nil {
		return nil, err
	}
	return &id, l.saveRecord(ctx, logIdentityKey, id)
}

// found returns the identity of a founding member. state names the backup that it begins with.
func (l *logDriver) found(ctx context.Context, state []byte) (roster.Identity, error) {
	c := l.config
	first, err := roster.First(c.Cluster, append([]byte(l.protocol.name+"/"), state...), additionsOf(c.Log.Members), l.protocol.numbers)
	if err != nil {
		return roster.Identity{}, fmt.Errorf("%w: Log.Members: %w", ErrConfig, err)
	}
	self, ok := first.Find(c.Self)
	if !ok {
		return roster.Identity{}, fmt.Errorf("%w: Self, %v, is not among the first members; set Log.Join to be added later", ErrConfig, c.Self)
	}
	return roster.Identity{Self: self, Nonce: env.Rand(ctx).Uint64() | 1, First: first, Roster: first}, nil
}

func (l *logDriver) checkIdentity(id *roster.Identity) error {
	protocol, err := l.config.Store.Get([]byte(l.key(logProtocolKey)))
	switch {
	case err != nil:
		return fmt.Errorf("consensus: reading the store's protocol: %w", err)
	case string(protocol) != l.protocol.name:
		return fmt.Errorf("%w: the store was written by protocol %s, not %s", ErrOtherCluster, protocol, l.protocol.name)
	case id.Roster.Cluster != l.config.Cluster:
		return fmt.Errorf("%w: the store belongs to cluster %v, not %v", ErrOtherCluster, id.Roster.Cluster, l.config.Cluster)
	case id.Self.ID != l.config.Self:
		return fmt.Errorf("%w: the store belongs to member %v, not %v", ErrOtherCluster, id.Self.ID, l.config.Self)
	}
	return checkStanding(id)
}

// checkStanding returns an error if the cluster expects another store under this member's ID.
func checkStanding(id *roster.Identity) error {
	if id.Lost {
		return fmt.Errorf("%w: the cluster knows %v with another store; remove the member, then add it again with an empty store and Join",
			replog.ErrDataLost, id.Self.ID)
	}
	if id.Roster.Index(id.Self.ID) >= 0 && !id.Active() {
		return fmt.Errorf("%w: this store is from before %v was removed and added again; start with an empty store and Join", ErrNotMember, id.Self.ID)
	}
	return nil
}
