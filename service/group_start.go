package service

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// start runs the group's tasks in s. It returns once the host has read the store, unless that has to
// wait for the other members. deadline is that of Open, or zero.
func (g *group) start(ctx context.Context, s *registry.Scope, deadline time.Time) error {
	if err := registerGroup(g.config.Node, s, g.registration()); err != nil {
		return err
	}
	if err := g.reporter.connectTracers(s); err != nil {
		return err
	}
	if err := g.applier.load(ctx); err != nil {
		return fmt.Errorf("service: reading the state machine's records: %w", err)
	}
	if err := g.fitness.load(ctx); err != nil {
		return err
	}
	id, stored, err := g.identity.open()
	if err == nil {
		err = g.admission.loadEarlierTypes(ctx, &id)
	}
	if err != nil {
		return err
	}
	if stored || g.config.Restore == nil {
		err = g.orderer.open(ctx, &id, nil)
	} else {
		err = g.backups.restore(ctx, &id)
		g.applier.endImport(ctx, err == nil)
	}
	if err != nil {
		return fromHost(err)
	}
	if !stored && !id.Joiner {
		id.FirstFormat, id.FirstVersion = g.applier.supported.format, g.applier.supported.version
		id.FirstIndex = g.applier.locked.sessions.Clock + 1
		if g.traits.Log { // see activator.mustSkip
			id.FirstIndex += id.Genesis.Skip
		}
	}
	id.DiskMap = g.identity.sharedDiskMap()
	if err := g.identity.change(ctx, func(stored *identity) { *stored = id }); err != nil {
		return err
	}
	if m := g.applier.state.disk; m != nil {
		m.quota.Store(&diskQuota{measure: g.quota.measure, guarded: g.quota.guarded})
	}
	defer g.quota.advance(ctx, guardRunning)
	s.Go("requests", func(ctx context.Context) error {
		defer g.links.pool.Close(ctx)
		return g.sender.run(ctx)
	})
	g.watchStores(s)
	s.Go("barriers", g.barriers.run)
	s.Go("contacts", g.links.followContacts)
	s.Go("probes", g.prober.run)
	s.Go("suspension", g.prober.resumeBesideQuorum)
	s.Go("activation", g.activator.run)
	s.Go("activation snapshots", g.backups.saveAfterActivations)
	s.Go("identity", g.identity.recordUpgrades)
	s.Go("audits", g.applier.auditor.Run)
	s.Go("idle audits", g.applier.auditWhenIdle)
	s.Go("quota", g.reclaimer.reclaimWhenLow)
	s.Go("fitness", g.fitness.run)
	s.Go("failed snapshots", g.backups.retrySnapshots)
	s.Go("changes", g.reporter.reportChanges)
	s.Go("consensus", func(ctx context.Context) error {
		defer g.applier.discardUncommitted(ctx)
		return g.orderer.run(ctx)
	})
	return g.awaitReplay(ctx, id, deadline)
}

// watchStores stops the replica when a store that it needs has failed.
func (g *group) watchStores(s *registry.Scope) {
	process.WatchStore(s, g.config.Node.Store())
	if m := g.applier.state.disk; m != nil {
		process.WatchStore(s, m.store.store)
	}
}

// awaitReplay waits until the machine has what it had applied before. A replica that can serve meanwhile goes
// on with that in the background if Open would miss its deadline, or if one Apply or Commit does not return:
// it may wait for a task that starts after Open.
func (g *group) awaitReplay(ctx context.Context, id identity, deadline time.Time) error {
	hostStarted := func(tx *stm.Tx) bool {
		h := g.view.host.Get(tx)
		return h != nil && h.Members(tx) != nil
	}
	replayed := func(tx *stm.Tx) bool {
		if g.traits.Log {
			h := g.view.host.Get(tx)
			return h != nil && !h.Status(tx).Log.Replaying
		}
		needsPeers := id.Joiner && len(id.Genesis.Founders) == 0 || g.orderer.lacksSeed(tx)
		return needsPeers || hostStarted(tx)
	}
	latest := deadline.Add(-min(budgetUntil(ctx, deadline)/4, g.config.Timeout))
	blocked := 0 // timeouts
	over := func(tx *stm.Tx) bool {
		impatient := blocked >= stuckTimeouts || !deadline.IsZero() && env.Reached(tx, latest)
		return replayed(tx) || impatient && (id.Joiner || hostStarted(tx))
	}
	for !peek(ctx, over) {
		call := g.applier.calls.Load()
		if err := awaitFor(ctx, g.config.Timeout, over); err != nil {
			return err
		}
		blocked++
		if call%2 == 0 || call != g.applier.calls.Load() {
			blocked = 0
		}
	}
	return nil
}

// leave precedes an orderly stop. A Durable machine may finish its transaction, or the stop would be a crash.
func (g *group) leave(ctx context.Context) {
	g.orderer.leave(ctx)
	if g.applier.durable != nil {
		g.applier.lock.drain(ctx, g.config.Timeout)
	}
}
