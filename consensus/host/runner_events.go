package host

import (
	"cmp"
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
)

// fromPeers handles the input of peers, and verifies the signatures of all its facts together.
func (h *runner) fromPeers(ctx context.Context, ins []inbox.Input) error {
	h.screener.begin(len(ins))
	for _, in := range ins {
		switch in.Kind {
		case inbox.Fact:
			h.screener.add(ctx, in, h.decider.decided())
		case inbox.Decision:
			if err := h.decider.learn(ctx, in); err != nil {
				return err
			}
		case inbox.Direct:
			h.direct.receive(ctx, in)
		}
	}
	admitted, err := h.screener.finish(ctx, h.facts.admit)
	if err != nil {
		return err
	}
	h.facts.record(admitted)
	for _, in := range ins {
		if in.Kind == inbox.Body { // after the facts that name them
			h.screener.offerBody(in.Raw, in.Hash)
		}
	}
	return nil
}

// fromRules handles a message of the rules.
func (h *runner) fromRules(ctx context.Context, m rule.Message) error {
	if m.To != rule.Host {
		for i, k := range h.family.kinds {
			if f, ok := k.fromRules(m.Body); ok {
				f.Pool, f.Epoch = i, h.epoch.signed()
				return h.facts.send(ctx, h.family.describeFact(f), m.To, false)
			}
		}
		return h.direct.send(m)
	}
	h.omitted.sent(m.Body, h.log.Height())
	switch x := m.Body.(type) {
	case rulesStarted:
		// The host knows this member's stored facts now. Any earlier, a peer's copy of one would
		// have looked like a loss of data: see voteGuard.forgotten.
		h.started = true
		h.inheritFacts(ctx)
		return h.facts.replay(ctx)
	case Note:
		h.notes[x.Key] = x.Value
		if x.Key == WarningNote {
			h.report.Warning = x.Value
		}
	case outputMark:
		h.pacer.takeMark()
	case poolFloors:
		h.setFloors(x)
	case Entered:
		return h.enter(ctx, x)
	case Build:
		h.proposer.requestBuild(x)
		h.replan.raise()
	case Validate:
		h.verdicts.request(x, nil)
	case Prefer:
		h.proposer.requestPrefer(x)
		h.replan.raise()
	case Decide:
		h.watch.decided(x, env.Now(ctx))
		return h.decider.decide(x)
	}
	return nil
}

// setFloors forgets the facts that the rules have left behind.
func (h *runner) setFloors(floors poolFloors) {
	h.gate.SetFloors(floors)
	h.journal.Forget(h.gate.Outdated)
	h.replan.raise()
}

// enter takes the rules' report of their view. It returns an error if they are ahead of the log.
func (h *runner) enter(ctx context.Context, e Entered) error {
	applied := h.log.Height()
	aheadOfLog := e.Height > applied+1
	switch {
	case e.Height != 0 && e.Height <= applied: // the rules have yet to hear of that decision
		return nil
	case aheadOfLog && h.started:
		return fmt.Errorf("%w: %s entered height %d before height %d was applied",
			rule.ErrBroken, h.family.name, e.Height, e.Height-1)
	case aheadOfLog: // the store has the rules' state, but not the decisions before it
		return h.guard.refuseToVote(ctx, e.Height)
	}
	if e.Leader < 0 || e.Leader >= h.epoch.Members.Len() { // readers of Status use it as an index
		e.Leader = -1
	}
	now := env.Now(ctx)
	was := h.pacer.enter(e, now)
	h.report.entered(e)
	if was.Idle && !e.Idle { // the time without work does not count as a stall
		h.report.Since = now
		h.stall.reset(now)
	}
	h.gate.Reach(gate.View(e.View))
	if e.View != was.View {
		h.beginRound(ctx, e.View)
	}
	return nil
}

// beginRound tells the components that the rules are in another view.
func (h *runner) beginRound(ctx context.Context, view View) {
	h.epoch.Entered = view
	h.watch.round = view.Round
	if h.family.traits.AbandonsRounds {
		h.proposer.abandon()
		h.verdicts.current = gate.View(view)
		h.replan.raise()
	}
	h.gate.Reconsider() // see ErrNotYet

	// Where requests are timed, a round above 0 is a leader change. The new leader gets the full time.
	if view.Round > 0 && h.requests != nil {
		h.requests.restart(ctx)
		h.pacer.setOverdue(false)
	}
	h.report.newRound(ctx)
}

// mayRepeat reports whether repeat has anything to do. Otherwise the stallTimer wakes nobody.
func (h *runner) mayRepeat() bool {
	return len(h.gate.Held()) > 0 || // facts to send again
		h.backlog.Facts.Overflowed() || // a full buffer to empty
		h.gate.CatchingUp() || // a limit on rounds to lift
		h.family.proves == nil // members to ask for the next decision
}

// repeat acts on an expiry of the stallTimer.
func (h *runner) repeat(ctx context.Context) {
	if !h.pacer.entered.Idle {
		h.report.emit(ctx, Event{Kind: EventStalled})
		if h.snapshots.stalled(h.stall.count) {
			h.replan.raise()
		}
	}
	// Rounds may pass without any decision, and then the replica has to follow them however far.
	h.gate.SetCatchingUp(h.decider.decided())
	h.backlog.DropOverflowed()
	h.direct.askMembers()
	h.relay.Repeat(h.stall.count)
}

// plan goes through the open requests by priority. It gives the application the first job that is
// ready, lists the bodies that are missing, and drops those that nothing needs.
func (h *runner) plan(ctx context.Context) error {
	if !h.replan.take() {
		return nil
	}
	h.report.Waiting = ""
	h.bodies.Unmark()
	if err := h.snapshots.plan(ctx); err != nil {
		return err
	}
	if err := h.planApply(ctx); err != nil {
		return err
	}
	h.proposer.planBuild(env.Now(ctx))
	fetched, wanted := h.family.shape.retain(h.gate.Proposals(), h.bodies, h.guard.member)
	h.verdicts.plan(ctx, wanted)
	h.proposer.planPrefer(ctx)
	for _, f := range fetched {
		// The body of an untimely proposal is not fetched, but it is kept if it has come.
		if !h.verdicts.untimely(f.View) || h.bodies.Get(firstBody(f)) != nil {
			needBodies(h.bodies, f.Signed.Bodies)
		}
	}
	h.facts.unsigned.keepBodies(h.bodies)
	h.watch.trackFetches(h.bodies, h.gate, env.Now(ctx))
	h.report.discarded(ctx, h.bodies.Sweep())
	h.report.Waiting = cmp.Or(h.task.busy, h.report.Waiting, h.pacemaker.explainSlowBlock())
	h.report.cutShort = h.pacemaker.explainMax()
	return nil
}

// planApply logs the next decision and has the application apply it, once the decision is known and
// the application is free.
func (h *runner) planApply(ctx context.Context) error {
	d, err := h.decider.plan()
	if d == nil {
		return err
	}
	h.gate.SetCatchingUp(true)
	if !h.task.free() {
		return nil
	}
	before := h.log.Tip()
	faulty := h.family.faulty(before, d, h.report.verify)
	if err := h.decider.checkFit(d); err != nil {
		return err
	}
	if err := h.log.Append(ctx, d); err != nil {
		return err
	}
	h.evidence.decided(ctx, d)
	run := h.planRun(d)
	h.task.start("the application to apply a decision", func(ctx context.Context) (jobResult, error) {
		if applied, err := run.apply(ctx); len(applied) > 0 || err != nil {
			return func(ctx context.Context) error { return h.advanceRun(ctx, applied, run.checks) }, err
		}
		after, err := h.app.apply(ctx, before, d, faulty)
		return func(ctx context.Context) error { return h.advance(ctx, d, after) }, err
	})
	return nil
}

// advance moves on from a decision that the application has applied, to the next height or to the
// end of the table.
func (h *runner) advance(ctx context.Context, d *decisions.Decision, after decisions.Tip) error {
	handsOver := h.app.handsOver(d)
	sameMembers := after.Start == h.epoch.First
	if handsOver && sameMembers {
		return fmt.Errorf("%w: EndsEpoch was true for height %d, and Apply did not change the members",
			ErrDiverged, d.Height)
	}
	for _, b := range d.Decoded {
		h.bodies.MarkDecided(b)
	}
	h.report.decided(ctx, d)
	h.report.heard = h.report.attendance.decided(*h.epoch)
	h.snapshots.leave(h.log.Tip())
	if err := h.log.Advance(ctx, d, after); err != nil {
		return err
	}
	decidedByRules := h.decider.applied()
	h.pacer.applied()
	h.omitted.applied(!decidedByRules)
	h.logChanged = true
	h.report.Since = env.Now(ctx)
	if d.Learned { // the replica may be further behind
		h.direct.askMembers()
	}
	h.relay.Cut()
	h.backlog.ReleaseDecisions(d.Height + 1)

	// A table is opened for one epoch and era, and either as a voter or not.
	epochOver := after.Epoch != h.epoch.signed()
	beginsToVote := !h.epoch.Voting() && h.guard.mayVote() // it has reached Config.VoteFrom
	if epochOver || beginsToVote {
		h.end(ctx, handsOver)
		return nil
	}
	h.beginHeight(ctx, d, after, decidedByRules)
	if !d.Resumed {
		return nil
	}
	// A crash may have interrupted a run. The chain can have all of its blocks, and no peer may be there.
	var err error
	h.decider.next, err = h.log.Unapplied(ctx)
	return err
}

// beginHeight moves the components and the rules on to the height after d, within the epoch.
func (h *runner) beginHeight(ctx context.Context, d *decisions.Decision, after decisions.Tip, decidedByRules bool) {
	h.epoch.Applied = after.Height
	h.epoch.Rotation = after.Rotation
	h.epoch.LastProof = string(d.Proof)
	h.bodies.Advance(after.Base())
	h.pacemaker.advance(after.Height, h.epoch.Members, h.epoch.thresholds.Witness)
	h.gate.Advance(after.Height)
	h.journal.Forget(h.gate.Outdated)
	// The replica lags if it had to learn the decision, or if its rules have made later ones already.
	h.gate.SetCatchingUp(!decidedByRules || h.decider.waiting())
	h.stall.reset(env.Now(ctx))
	if !decidedByRules {
		h.facts.postLearned(ctx, d)
	}
	h.rules.post(Applied{Height: d.Height})
}

// end discards all that is undecided, except for the bodies that it hands over.
func (h *runner) end(ctx context.Context, handsOver bool) {
	h.over = true
	h.rules.drop(h.rules.len())
	h.gate.Clear()
	h.report.endEpoch()
	base := h.log.Tip().Base()
	if handsOver {
		h.report.discarded(ctx, h.bodies.HandOver(base))
	} else {
		h.report.discarded(ctx, h.bodies.Reset(base))
	}
	h.journal.Forget(func(*gate.Fact) bool { return true })
}
