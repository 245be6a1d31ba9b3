package host

import (
	"context"
	"errors"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/host/internal/journal"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/host/internal/relay"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// factDriver runs a Family. It holds what other tasks reach while runners come and go.
type factDriver struct {
	*replica
	app      *application
	outboxes outboxes
	saves    *stm.Var[saveState]
	exchange *snapshotExchange
	digests  *digestExchange
}

func newFactDriver(r *replica, app *application) *factDriver {
	d := &factDriver{replica: r, app: app, outboxes: newOutboxes(), saves: stm.NewVar(saveState{}).Label(r.name + " snapshots")}
	d.exchange = newSnapshotExchange(r.family, &r.config, &r.gossip, r.Decision, d.saves)
	d.digests = newDigestExchange(r.family, &r.config, r.gossip.members)
	return d
}

func (d *factDriver) height(tx *stm.Tx) uint64          { return d.gossip.decided.Get(tx).Last }
func (d *factDriver) members(tx *stm.Tx) *consensus.Set { return d.gossip.members.Get(tx) }

// errSnapshotFetched ends a runner, so that the next one begins from the fetched snapshot.
var errSnapshotFetched = errors.New("a snapshot has been fetched")

func (d *factDriver) run(ctx context.Context) (err error) {
	d.attachTap(ctx)
	var shared *snapshot.Keeper
	if app := d.app.snapshotter; app != nil {
		if shared, err = snapshot.OpenKeeper(d.config.Store, d.name+records.SharedSnapshots, streamedApp{app}); err != nil {
			return err
		}
		d.exchange.use(ctx, shared)
		defer d.exchange.use(ctx, nil)
	}
	for {
		if err := d.runFromStore(ctx, shared); !errors.Is(err, errSnapshotFetched) || ctx.Err() != nil {
			return err
		}
	}
}

// lasting is the components that outlast an epoch.
type lasting struct {
	log       *decisions.Log
	bodies    *bodies.Set
	journal   *journal.Journal
	relay     *relay.Relay
	backlog   *inbox.Backlog
	guard     *voteGuard
	evidence  *evidencePool
	pacemaker *pacemaker
	snapshots *snapshotSchedule
	task      *appTask
	requests  *requestTimer // nil unless requests are timed
	alarm     alarm         // for the stallTimer
	report    *reporter
	replan    *planFlag
	versions  *versionKeeper
	notes     map[string]string
	inherited []*gate.Fact // by a table that is reopened within its epoch
}

const (
	earlyPeersMax    = 1024
	catchUpPeersMax  = 8
	catchUpBodiesMax = 16       // of the largest size, from each of those peers
	catchUpBytesMax  = 96 << 20 // from each of them, however large a body may be
)

func (d *factDriver) runFromStore(ctx context.Context, shared *snapshot.Keeper) error {
	parts, unapplied, err := d.open(ctx, shared)
	if err != nil {
		return err
	}
	saver := parts.snapshots.saver
	defer saver.stop(ctx)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		saver.start(s)
		s.Go("application", parts.task.run)
		s.Go("alarm", parts.alarm.run)
		s.Go("job alarm", parts.task.alarm.run)
		if d.traits.Version > 0 {
			s.Go("versions", d.versions.run)
		}
		if parts.requests != nil {
			s.Go("requests", parts.requests.run)
		}
		for ; ; unapplied = nil {
			if err := d.runEpoch(ctx, parts, unapplied); err != nil {
				return err
			}
		}
	})
}

// open reads the store and brings the application to its tip. It also returns a decision that a crash
// kept from being applied, or nil.
func (d *factDriver) open(ctx context.Context, shared *snapshot.Keeper) (*lasting, *decisions.Decision, error) {
	c, p, space := &d.config, d.family, d.stored.Space
	pace := newPacemaker(c.Pace)
	l := &lasting{
		relay: relay.New(ctx, d.gossip.feed),
		backlog: &inbox.Backlog{
			Facts:     inbox.NewEarly(c.Limits.EarlyBytes, earlyPeersMax),
			Decisions: inbox.NewEarly(min(catchUpBodiesMax*max(c.Limits.BodyBytes, 1<<20), catchUpBytesMax), catchUpPeersMax),
		},
		task: newAppTask(d.name), pacemaker: pace, requests: d.newRequestTimer(&pace.delays), replan: new(planFlag),
		versions: d.versions, notes: map[string]string{},
		alarm: newAlarm(d.name + " alarm"),
	}
	// A killed process may have left records that are readable and not synced. Stored votes are about
	// to be sent, so they must survive a power loss.
	if err := space.Commit(ctx, new(store.Batch)); err != nil {
		return nil, nil, err
	}
	tips, err := loadTips(space, c)
	if err == nil {
		err = d.versions.load(ctx, tips)
	}
	if err != nil {
		return nil, nil, err
	}
	l.log = decisions.New(decisions.Config{
		Reader: d.stored, Decode: p.decodeDecision, Keep: uint64(c.Keep), StoreDigests: p.shape.commitsBelowTip(), MayStartEmpty: !p.shape.chained(),
		StoreRecentTips: shared != nil,
	}, tips.last)
	l.report, l.guard = &reporter{config: c, log: l.log, merges: d.traits.Merges}, &voteGuard{config: c, space: space, log: l.log}
	if err := l.guard.loadAbstention(ctx); err != nil {
		return nil, nil, err
	}
	saver, err := d.openSaver(shared)
	if err != nil {
		return nil, nil, err
	}
	r := &restorer{family: p, config: c, space: space, app: d.app, log: l.log, saver: saver, exchange: d.exchange, verify: l.report.verify}
	from, err := r.run(ctx, tips)
	if err != nil {
		return nil, nil, err
	}
	l.snapshots = newSnapshotSchedule(saver, l.log, l.task, d.exchange.askedAt, from)
	if l.journal, err = journal.Open(space, p.Format); err != nil {
		return nil, nil, err
	}
	l.evidence = &evidencePool{family: p, config: c, space: space, journal: l.journal, log: l.log, relay: l.relay, report: l.report}
	if err := l.evidence.load(); err != nil {
		return nil, nil, err
	}
	l.bodies, err = bodies.Open(bodies.Config{
		Layout: p.shape.layout(), Format: p.Format, Space: space, Journal: l.journal, Arrived: l.replan.raise, Adopts: p.traits.Adopts,
	}, l.log.Tip().Base())
	if err != nil {
		return nil, nil, err
	}
	unapplied, err := l.log.Load(ctx, from.digests)
	return l, unapplied, err
}
