package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/stm"
)

// runner is the loop of the host's task during one epoch. It waits for an event, passes it to the
// components, and publishes their changes. It never waits for the rules or the application.
type runner struct {
	*lasting
	shared shared
	family *family
	app    *application
	epoch  *Epoch // as Admission.Check gets it; the components only read it

	table    runningTable
	link     *rulesLink
	rules    *rulesQueue
	gate     *gate.Gate
	screener *screener
	facts    *factRouter
	direct   *messenger
	watch    *stopwatch
	verdicts *verdicts
	proposer *proposer
	branches *branchFollower
	decider  *decider
	pacer    *pacer
	stall    *stallTimer
	omitted  *omissions

	started    bool // the rules have repeated their stored facts, so peers may be heard
	over       bool
	switched   bool // the table has ended for a newer version, and the epoch goes on
	logChanged bool // since the last flush
	flushes    uint
}

// shared is where a runner meets transports and queries.
type shared struct {
	*gossipState
	outboxes    outboxes
	outboxBytes int
	digests     *digestExchange
	exchange    *snapshotExchange
}

// begin opens the rules, and tells them where the log ends.
func (h *runner) begin(ctx context.Context, c *Config) (err error) {
	e := h.epoch
	h.report.beginEpoch(*e, env.Now(ctx))
	h.report.SparseVotes = h.family.traits.SparseVotes != nil && h.family.traits.SparseVotes(e.Members, e.Version)
	h.evidence.beginEpoch(e, h.gate)
	h.pacemaker.advance(e.Applied, e.Members, e.thresholds.Witness)
	h.bodies.BeginEpoch(e.Voting())
	h.relay.BeginEpoch(h.gate, h.bodies.Get, int(e.Self))
	h.backlog.ReleaseFacts(func(gate.Position) bool { return true }) // to check their authors
	wiring := rule.Wiring{Self: e.Self, Cluster: c.Cluster[:], Out: h.link.send, Trace: c.Trace}
	if e.Voting() {
		wiring.Store = h.link
	}
	table := h.family.table(*e)
	h.omitted = newOmissions(table.Rules, h.family.traits, e.Self)
	if h.table, h.link.space, err = openTable(ctx, table, records.TableName(h.family.name, e.signed()), wiring); err != nil {
		return err
	}
	h.link.floors = h.link.readFloors()
	h.setFloors(h.link.floors)
	h.report.emit(ctx, Event{Kind: EventEpoch})
	h.stall.reset(env.Now(ctx))
	if last := h.log.Range().Find(e.Applied); last != nil && e.Applied >= e.First {
		e.LastProof = string(last.Proof)
		h.facts.postLearned(ctx, last)
		h.omitted.applied(true)
	}
	h.rules.post(Applied{Height: e.Applied, Restored: true})
	return h.flush(ctx)
}

// wakeup is everything that the host has to handle next.
type wakeup struct {
	fromRules                 []rule.Message
	finished                  jobResult
	arrivals                  inbox.Arrivals
	branch                    *Branch
	digests                   []chain.Hash
	saves                     *saveState
	signatures                [][]byte
	slotTime                  time.Time // with tick
	posted                    int
	work, tick, repeat, retry bool
	newVersion                bool
	overdueChanged            bool
}

func (h *runner) serve(ctx context.Context) error {
	for wait := h.wait; !h.over; {
		if err := ctx.Err(); err != nil { // under a flood the transaction never waits, and would not notice
			return fmt.Errorf("%s: %w: %w", h.family.name, err, context.Cause(ctx))
		}
		w, err := stm.Atomically(ctx, wait)
		if err != nil {
			return err
		}
		if err := h.handle(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

func (h *runner) wait(tx *stm.Tx) (wakeup, error) {
	w := wakeup{fromRules: h.link.take(tx), finished: h.task.takeResult(tx), posted: h.rules.offer(tx, h.table), saves: h.snapshots.poll(tx)}
	backlog := false
	if h.started && w.posted == h.rules.len() { // busy rules hold the peers back
		if backlog = h.backlog.Ready(); !backlog {
			w.arrivals = h.shared.inbox.Take(tx)
		}
		outrunsSigner := h.pacer.alone && h.facts.unsigned.full()       // no peer would hold such a member back
		w.work = h.task.free() && !outrunsSigner && h.pacer.workDue(tx) // Config.Work may share the application's state
		w.branch = h.branches.poll(tx, h.log.Height())
		if h.verdicts.wantsDigests {
			w.digests = h.shared.digests.longerThan(tx, h.log.Digests())
		}
		w.slotTime, w.tick = h.pacer.tickDue(tx)
		w.retry = h.verdicts.retryDue(tx) || h.proposer.retryDue(tx)
		w.repeat = h.mayRepeat() && h.alarm.rung(tx)
		w.overdueChanged = h.pacer.overdue != h.requests.anyOverdue(tx)
	}
	w.signatures = h.facts.unsigned.poll(tx)
	w.newVersion = h.started && h.epoch.Version < h.family.traits.Version && h.epoch.Version < h.versions.own.Get(tx).Running
	if h.task.free() && h.shared.exchange.fetched.Get(tx) != nil {
		return w, errSnapshotFetched
	}
	if err := h.shared.failed.Get(tx); err != nil {
		return w, err
	}
	if len(w.fromRules)+len(w.arrivals)+len(w.signatures)+w.posted > 0 || w.finished != nil || w.branch != nil || w.digests != nil || w.saves != nil ||
		backlog || w.work || w.tick || w.retry || w.repeat || w.overdueChanged || w.newVersion && h.maySwitch() || h.task.lookDue(tx) {
		return w, nil
	}
	return w, stm.ErrRetry
}

func (h *runner) handle(ctx context.Context, w wakeup) error {
	h.task.look(env.Now(ctx))
	h.rules.drop(w.posted)
	h.backlog.Add(w.arrivals)
	if w.retry || w.digests != nil || w.saves != nil || w.finished != nil {
		h.replan.raise()
	}
	if w.saves != nil {
		h.snapshots.update(*w.saves)
	}
	if w.overdueChanged {
		h.pacer.setOverdue(!h.pacer.overdue)
	}
	if w.branch != nil {
		if forced := h.branches.take(w.branch); forced != nil {
			h.decider.force(forced)
		}
	}
	if w.digests != nil {
		h.log.ExtendDigests(w.digests)
		h.logChanged = true
	}
	if w.work {
		h.pacer.sendWork()
	}
	if w.tick {
		h.gate.Reach(gate.View{Round: h.pacer.sendTick(w.slotTime)})
	}
	if w.repeat && h.stall.expire(env.Now(ctx)) {
		h.repeat(ctx)
	}
	for _, u := range h.facts.unsigned.complete(w.signatures) {
		if err := h.facts.send(ctx, u.fact, u.to, true); err != nil {
			return err
		}
	}
	for _, m := range w.fromRules {
		if err := h.fromRules(ctx, m); err != nil {
			return err
		}
	}
	if w.finished != nil {
		if err := h.task.finish(ctx, w.finished); err != nil {
			return err
		}
	}
	if w.newVersion && h.maySwitch() {
		h.endForSwitch()
	}
	if h.backlog.Ready() && h.started && !h.over {
		if len(w.fromRules) > 0 || w.finished != nil { // own votes do not wait for others' signatures
			if err := h.flush(ctx); err != nil {
				return err
			}
		}
		if err := h.fromPeers(ctx, h.backlog.Take()); err != nil {
			return err
		}
	}
	return h.flush(ctx)
}

// flush makes all that has been handled visible to the rules, the application and the peers, in
// one transaction.
func (h *runner) flush(ctx context.Context) error {
	if h.started && !h.over {
		if err := h.plan(ctx); err != nil {
			return err
		}
		if h.gate.TakeMoved() {
			h.backlog.ReleaseFacts(h.gate.Due)
		}
	}
	if err := h.check(ctx); err != nil {
		return fmt.Errorf("%s: an invariant of the host is broken: %w", h.family.name, err)
	}
	h.report.Stats.Bodies, h.report.Stats.EarlyBytes = h.bodies.Len(), h.backlog.EarlyBytes()
	status := h.report.Status
	if status.Waiting == "" && h.started && !h.over {
		status.Waiting = h.omitted.missing()
	}
	factsChanged, served, letters := h.gate.TakeChanged(), h.bodies.TakeChanged(), h.direct.takeLetters()
	posted, err := stm.Query(ctx, func(tx *stm.Tx) int {
		out := &h.shared
		h.journal.Publish(tx)
		h.task.publish(tx)
		h.relay.Publish(tx)
		if h.mayRepeat() {
			h.alarm.ringBy(tx, h.stall.at)
		}
		if factsChanged {
			out.facts.Set(tx, h.gate.Held())
		}
		if served != nil {
			out.bodies.Set(tx, served)
		}
		if h.logChanged {
			out.decided.Set(tx, h.log.Range())
		}
		out.digests.publish(tx, h.log.Digests(), h.logChanged, h.verdicts.wantsDigests)
		if members := h.log.Tip().Members(); out.members.Get(tx) != members {
			out.members.Set(tx, members)
			h.versions.epoch.Set(tx, status.Epoch)
			out.outboxes.reset(tx, members)
		}
		if !slices.Equal(out.missing.Get(tx), h.bodies.Missing()) {
			out.missing.Set(tx, slices.Clone(h.bodies.Missing()))
		}
		out.outboxes.put(tx, letters, out.outboxBytes)
		out.progress.Set(tx, status)
		return h.rules.offer(tx, h.table)
	})
	if err != nil {
		return err
	}
	h.rules.drop(posted)
	h.facts.unsigned.request(ctx)
	h.journal.Published()
	h.task.published()
	h.logChanged = false
	return h.journal.Tidy(ctx, h.epoch.Voting())
}

// checkEvery is the number of flushes between checks while nothing is decided. A check reads all state.
const checkEvery = 64

// check verifies the invariants of the components, in a simulation only.
func (h *runner) check(ctx context.Context) error {
	if h.flushes++; !h.logChanged && h.flushes%checkEvery != 0 || seam.From(ctx) == nil {
		return nil
	}
	if !h.over && h.gate.Applied() != h.log.Height() {
		return fmt.Errorf("the gate is at height %d and the log at %d", h.gate.Applied(), h.log.Height())
	}
	return errors.Join(h.gate.Check(), h.bodies.Check(), h.log.Check(), h.journal.Check(), h.relay.Check(), h.backlog.Check(), h.decider.check())
}
