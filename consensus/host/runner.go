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
	h.relay.BeginEpoch(h.gate)
	h.backlog.ReleaseFacts(func(gate.Position) bool { return true }) // to check their authors
	wiring := rule.Wiring{Self: e.Self, Cluster: c.Cluster[:], Out: h.link.send, Trace: c.Trace}
	if e.Voting() { // other replicas sign nothing, so their rules need no store
		wiring.Store = h.link
	}
	table := h.family.table(*e)
	h.omitted = newOmissions(table.Rules, h.family.traits, e.Self)
	name := records.TableName(h.family.name, e.signed())
	if h.table, h.link.space, err = openTable(ctx, table, name, wiring); err != nil {
		return err
	}
	h.link.floors = h.link.readFloors()
	h.setFloors(h.link.floors)
	h.report.emit(ctx, Event{Kind: EventEpoch})
	h.stall.reset(env.Now(ctx))
	decidedInEpoch := e.Applied >= e.First
	if last := h.log.Range().Find(e.Applied); last != nil && decidedInEpoch {
		e.LastProof = string(last.Proof)
		h.facts.postLearned(ctx, last)
		h.omitted.applied(true)
	}
	h.rules.post(Applied{Height: e.Applied, Restored: true})
	return h.flush(ctx)
}

// wakeup is everything that the host has to handle next.
type wakeup struct {
	fromRules  []rule.Message
	finished   jobResult  // of the application's job
	posted     int        // how many queued messages the rules have taken
	saves      *saveState // of snapshots, if it has changed
	signatures [][]byte   // from an external signer
	newVersion bool       // the replica runs a newer version than its table

	// These are set only by pollInput.
	arrivals       inbox.Arrivals
	backlog        bool         // earlier input of peers is ready
	work           bool         // the idle rules are due a Work
	branch         *Branch      // that a gadget's producer has selected
	digests        []chain.Hash // of earlier states, confirmed by the members
	tick           bool         // a slot has begun
	slotTime       time.Time    // with tick
	retry          bool         // a build or a validation that was put off is due
	repeat         bool         // the stallTimer may have expired
	overdueChanged bool         // the rules are due an Overdue
}

// hasEvent reports whether there is anything to handle, apart from a new version.
func (w *wakeup) hasEvent() bool {
	ofRules := len(w.fromRules) > 0 || w.posted > 0
	ofPeers := len(w.arrivals) > 0 || w.backlog || w.digests != nil
	ofApplication := w.finished != nil || w.work || w.branch != nil || w.overdueChanged
	ofOtherTasks := len(w.signatures) > 0 || w.saves != nil
	ofTimers := w.tick || w.retry || w.repeat
	return ofRules || ofPeers || ofApplication || ofOtherTasks || ofTimers
}

// active reports whether the runner may plan jobs and take the input of peers.
//
// Before the rules have started, the gate lacks the stored and inherited facts. A plan would not see
// which bodies they need, and a peer's copy of this member's own vote would look like a loss of data.
// After the table has ended, the application and the backlog belong to the next runner.
func (h *runner) active() bool { return h.started && !h.over }

// serve handles events until the table ends.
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

// wait takes all events that are ready, and retries the transaction if there is none.
func (h *runner) wait(tx *stm.Tx) (wakeup, error) {
	var w wakeup
	w.fromRules = h.link.take(tx)
	w.finished = h.task.takeResult(tx)
	w.posted = h.rules.offer(tx, h.table)
	w.saves = h.snapshots.poll(tx)
	// The queue of the rules has no bound of its own, so busy rules hold further input back. That
	// input then waits in the inbox, which is bounded for each peer.
	rulesKeepUp := w.posted == h.rules.len()
	if h.started && rulesKeepUp {
		w = h.pollInput(tx, w)
	}
	w.signatures = h.facts.unsigned.poll(tx)
	if h.started && h.epoch.Version < h.family.traits.Version {
		w.newVersion = h.epoch.Version < h.versions.own.Get(tx).Running
	}

	if h.task.free() && h.shared.exchange.fetched.Get(tx) != nil {
		return w, errSnapshotFetched
	}
	if err := h.shared.failed.Get(tx); err != nil {
		return w, err
	}
	// newVersion stays true until the switch, so the loop would spin while that is not possible.
	switchDue := w.newVersion && h.maySwitch()
	if w.hasEvent() || switchDue || h.task.lookDue(tx) {
		return w, nil
	}
	return w, stm.ErrRetry
}

// pollInput returns w with the input of peers, the timers, and whatever else may give the rules more to do.
func (h *runner) pollInput(tx *stm.Tx, w wakeup) wakeup {
	w.backlog = h.backlog.Ready()
	if !w.backlog {
		w.arrivals = h.shared.inbox.Take(tx)
	}
	// The rules count their own votes before these are signed. No peer holds back a member that is a
	// quorum by itself, so it would run ahead of a slow signer.
	outrunsSigner := h.pacer.alone && h.facts.unsigned.full()
	// Config.Work may share the application's state, so it is not called during a job.
	w.work = h.task.free() && !outrunsSigner && h.pacer.workDue(tx)
	w.branch = h.branches.poll(tx, h.log.Height())
	if h.verdicts.wantsDigests {
		w.digests = h.shared.digests.longerThan(tx, h.log.Digests())
	}
	w.slotTime, w.tick = h.pacer.tickDue(tx)
	w.retry = h.verdicts.retryDue(tx) || h.proposer.retryDue(tx)
	w.repeat = h.mayRepeat() && h.alarm.rung(tx)
	w.overdueChanged = h.pacer.overdue != h.requests.anyOverdue(tx)
	return w
}

// handle passes the events of a wakeup to the components, and publishes the result. The input of
// peers comes last.
func (h *runner) handle(ctx context.Context, w wakeup) error {
	h.task.look(env.Now(ctx))
	h.rules.drop(w.posted)
	h.backlog.Add(w.arrivals)
	h.handleSignals(ctx, &w)
	if err := h.handleOwnOutput(ctx, &w); err != nil {
		return err
	}
	// The output may have begun a decision or ended the epoch, so maySwitch is asked again.
	if w.newVersion && h.maySwitch() {
		h.endForSwitch()
	}
	if h.backlog.Ready() && h.active() {
		// Publish first, so that the output of the rules and the application does not wait while this
		// replica verifies the votes of others. Only latency depends on it. Signatures that return from
		// Config.Signer do not cause this early flush, so their votes may wait.
		if len(w.fromRules) > 0 || w.finished != nil {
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

// handleSignals acts on the timers, and on the changes of state that other tasks have reported.
func (h *runner) handleSignals(ctx context.Context, w *wakeup) {
	mayUnblockRequest := w.retry || w.digests != nil || w.saves != nil || w.finished != nil
	if mayUnblockRequest {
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
	if w.tick { // the slot is also the current round for admission
		h.gate.Reach(gate.View{Round: h.pacer.sendTick(w.slotTime)})
	}
	if w.repeat && h.stall.expire(env.Now(ctx)) { // the alarm may ring early
		h.repeat(ctx)
	}
}

// handleOwnOutput acts on this replica's own results, which need no screening. It may end the table.
func (h *runner) handleOwnOutput(ctx context.Context, w *wakeup) error {
	for _, signed := range h.facts.unsigned.complete(w.signatures) {
		if err := h.facts.send(ctx, signed.fact, signed.to, true); err != nil {
			return err
		}
	}
	for _, m := range w.fromRules {
		if err := h.fromRules(ctx, m); err != nil {
			return err
		}
	}
	if w.finished != nil {
		return h.task.finish(ctx, w.finished)
	}
	return nil
}

// flush makes all that has been handled visible to the rules, the application and the peers, in
// one transaction.
func (h *runner) flush(ctx context.Context) error {
	if h.active() { // an inactive runner plans nothing, but still publishes its state
		if err := h.plan(ctx); err != nil {
			return err
		}
		if h.gate.TakeMoved() { // early facts may be within the window now
			h.backlog.ReleaseFacts(h.gate.Due)
		}
	}
	if err := h.check(ctx); err != nil {
		return fmt.Errorf("%s: an invariant of the host is broken: %w", h.family.name, err)
	}

	// A transaction may run more than once, so the components change only before and after it.
	changes := h.takeChanges()
	posted, err := stm.Query(ctx, func(tx *stm.Tx) int {
		h.publish(tx, &changes)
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

// flushedChanges is what a flush has taken from the components.
type flushedChanges struct {
	status       Status
	factsChanged bool
	bodies       map[chain.Hash][]byte // nil if they have not changed
	letters      []letter
}

// takeChanges returns the status, and what has changed since the last flush.
func (h *runner) takeChanges() (c flushedChanges) {
	h.report.Stats.Bodies = h.bodies.Len()
	h.report.Stats.EarlyBytes = h.backlog.EarlyBytes()
	c.status = h.report.Status
	if c.status.Waiting == "" && h.active() { // an omission is only a suspicion, so a known cause wins
		c.status.Waiting = h.omitted.missing()
	}
	c.status.abstains = h.guard.explainAbstention()
	c.factsChanged = h.gate.TakeChanged()
	c.bodies = h.bodies.TakeChanged()
	c.letters = h.direct.takeLetters()
	return c
}

// publish writes the Vars that other tasks read.
func (h *runner) publish(tx *stm.Tx, c *flushedChanges) {
	out := &h.shared
	h.journal.Publish(tx)
	h.task.publish(tx)
	h.relay.Publish(tx)
	if h.mayRepeat() {
		h.alarm.ringBy(tx, h.stall.at)
	}
	if c.factsChanged {
		out.facts.Set(tx, h.gate.Held())
	}
	if c.bodies != nil {
		out.bodies.Set(tx, c.bodies)
	}
	if h.logChanged {
		out.decided.Set(tx, h.log.Range())
	}
	out.digests.publish(tx, h.log.Digests(), h.logChanged, h.verdicts.wantsDigests)
	if members := h.log.Tip().Members(); out.members.Get(tx) != members {
		out.members.Set(tx, members)
		h.versions.epoch.Set(tx, c.status.Epoch)
		out.outboxes.reset(tx, members)
	}
	if !slices.Equal(out.missing.Get(tx), h.bodies.Missing()) {
		out.missing.Set(tx, slices.Clone(h.bodies.Missing()))
	}
	out.outboxes.put(tx, c.letters, out.outboxBytes)
	out.progress.Set(tx, c.status)
}

// checkEvery is the number of flushes between checks while nothing is decided. A check reads all state.
const checkEvery = 64

// check verifies the invariants of the components, in a simulation only.
func (h *runner) check(ctx context.Context) error {
	h.flushes++
	due := h.logChanged || h.flushes%checkEvery == 0
	if !due || seam.From(ctx) == nil {
		return nil
	}
	// The gate does not advance with the last decision of its epoch.
	if !h.over && h.gate.Applied() != h.log.Height() {
		return fmt.Errorf("the gate is at height %d and the log at %d", h.gate.Applied(), h.log.Height())
	}
	return errors.Join(
		h.gate.Check(), h.bodies.Check(), h.log.Check(), h.journal.Check(),
		h.backlog.Check(), h.decider.check(),
	)
}
