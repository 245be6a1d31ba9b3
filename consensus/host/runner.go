package host

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// factDriver runs a Family.
type factDriver struct {
	*replica
	outboxes outboxes
}

// runner is the state of one Run. It belongs to the host's task, which never waits for the two
// others: that of the rules, and that of the application.
type runner struct {
	*factDriver
	epochState

	keys     keyspace
	tip      tip
	states   []chain.Hash // the application's digests up to the tip, oldest first
	history  decisionLog
	journal  journal
	voteFrom uint64
	resumed  uint64 // a Persistent application's height at the start; below it, its state is not the tip's
	bodies   map[chain.Hash]*body
	tree     *consensus.Tree[chain.Hash] // the validated bodies above the tip, and their ancestors
	next     *decision                   // proved, and not yet applied
	app      appTask
	alarm    alarm    // for repeatAt
	streams  *streams // nil unless the application is a Snapshotter

	requests *requestTimer // nil unless requests are timed

	inputs         []input
	earlyFacts     *earlyInput
	earlyDecisions *earlyInput

	feeds   outFeeds
	letters []letter
	status  Status
	changed struct{ facts, bodies, decided bool } // since the last flush
}

// epochState is what is discarded with the rules.
type epochState struct {
	gate      *gate
	rules     runningTable
	fromRules *stm.Var[[]rule.Message]
	toRules   []rule.Message
	self      int  // the number of the key that this replica signs with, or -1
	started   bool // the rules have repeated their stored facts, so peers may be heard
	over      bool

	entered  Entered
	idle     bool // the rules wait for Work
	overdue  bool // what the rules were last told
	emptyAt  time.Time
	tickAt   time.Time
	repeatAt time.Time
	repeats  uint

	mark         markState
	wantsDigests bool // a validation waits for one

	replan      bool // see plan
	needed      map[chain.Hash]bool
	missing     []chain.Hash
	proposals   []*heldFact // the held facts that name bodies
	build       *Build
	prefer      *Prefer
	produced    produced
	validations []*validation
	retryAt     time.Time // of the first validation that was put off
	decides     map[uint64]Decide
	vouchers    *consensus.Tally[chain.Hash]
	offences    []*offence
	offenders   map[int]bool
}

const (
	earlyPeersMax     = 1024
	catchUpPeersMax   = 8
	catchUpBodiesMax  = 16 // of the largest size, from each of those peers
	catchUpHeightsMax = 256
)

func (d *factDriver) runFromStore(ctx context.Context, streams *streams) error {
	limits := d.config.Limits
	h := &runner{
		factDriver: d, streams: streams, keys: keyspace(d.name), bodies: map[chain.Hash]*body{},
		journal: newJournal(d.config.Store), app: newAppTask(d.name), feeds: d.loadFeeds(ctx),
		alarm:          alarm{stm.NewVar(time.Time{}).Label(d.name + " alarm")},
		earlyFacts:     newEarlyInput(limits.EarlyBytes, earlyPeersMax),
		earlyDecisions: newEarlyInput(catchUpBodiesMax*max(limits.BodyBytes, 1<<20), catchUpPeersMax),
	}
	if err := h.open(ctx); err != nil {
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("application", h.app.run)
		s.Go("alarm", h.alarm.run)
		if h.requests = d.newRequestTimer(); h.requests != nil {
			s.Go("requests", h.requests.run)
		}
		for {
			if err := h.runEpoch(ctx); err != nil {
				return err
			}
		}
	})
}

func (d *factDriver) height(tx *stm.Tx) uint64          { return d.gossip.decided.Get(tx).last }
func (d *factDriver) members(tx *stm.Tx) *consensus.Set { return d.gossip.members.Get(tx) }

func (h *runner) memberID(i int) consensus.ID { return h.tip.set().At(i).ID }

// wakeup is everything that the host has to handle next.
type wakeup struct {
	fromRules                 []rule.Message
	finished                  jobResult
	queues                    []peerQueue
	branch                    *Branch
	digests                   []chain.Hash
	posted                    int
	work, tick, repeat, retry bool
	overdueChanged            bool
}

func (h *runner) serve(ctx context.Context) error {
	for wait := h.wait; !h.over; {
		if err := ctx.Err(); err != nil { // under a flood the transaction never waits, and would not notice
			return fmt.Errorf("%s: %w: %w", h.name, err, context.Cause(ctx))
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
	w := wakeup{fromRules: takeAll(tx, h.fromRules), finished: h.app.takeResult(tx), posted: h.offer(tx)}
	backlog := false
	if h.started && w.posted == len(h.toRules) { // busy rules hold the peers back
		if backlog = len(h.inputs) > 0; !backlog {
			w.queues = takeAll(tx, h.gossip.inbox)
		}
		w.work = h.idle && h.mark != markAwaited && h.app.free() && h.hasWork(tx) // Config.Work may share the application's state
		w.branch, w.digests = h.newBranch(tx), h.fetchedDigests(tx)
		w.tick = h.traits.Ticks && env.Reached(tx, h.tickAt)
		w.retry = !h.retryAt.IsZero() && env.Reached(tx, h.retryAt)
		w.repeat = h.mayRepeat() && h.alarm.rung(tx)
		w.overdueChanged = h.overdue != h.requests.anyOverdue(tx)
	}
	if err := h.streams.interrupt(tx, h.app.free()); err != nil {
		return w, err
	}
	if err := h.gossip.failed.Get(tx); err != nil {
		return w, err
	}
	if len(w.fromRules)+len(w.queues)+w.posted > 0 || w.finished != nil || w.branch != nil || w.digests != nil ||
		backlog || w.work || w.tick || w.retry || w.repeat || w.overdueChanged {
		return w, nil
	}
	return w, stm.ErrRetry
}

func (h *runner) hasWork(tx *stm.Tx) bool {
	c := &h.config
	return c.Work == nil || c.Empty == 0 || c.Work(tx) || c.Empty > 0 && env.Reached(tx, h.emptyAt)
}

func (h *runner) handle(ctx context.Context, w wakeup) error {
	h.toRules, h.inputs = slices.Delete(h.toRules, 0, w.posted), appendInputs(h.inputs, w.queues)
	h.replan = h.replan || w.retry
	if w.overdueChanged {
		h.setOverdue(!h.overdue)
	}
	h.takeBranch(w.branch)
	if w.digests != nil {
		h.states, h.replan, h.changed.decided = w.digests, true, true
	}
	if w.work {
		h.idle, h.mark = false, markUnsent
		h.post(rule.Host, Work{h.entered.View})
	}
	if w.tick {
		h.tick(ctx)
	}
	if w.repeat && !env.Now(ctx).Before(h.repeatAt) {
		h.repeat(ctx)
	}
	for _, m := range w.fromRules {
		if err := h.hear(ctx, m); err != nil {
			return err
		}
	}
	if w.finished != nil {
		h.app.busy, h.replan = "", true
		if err := w.finished(ctx); err != nil {
			return err
		}
	}
	if len(h.inputs) > 0 && h.started && !h.over {
		if len(w.fromRules) > 0 || w.finished != nil { // own votes do not wait for others' signatures
			if err := h.flush(ctx); err != nil {
				return err
			}
		}
		ins := h.inputs
		h.inputs = nil
		if err := h.receive(ctx, ins); err != nil {
			return err
		}
	}
	return h.flush(ctx)
}

func (h *runner) tick(ctx context.Context) {
	s := h.config.Slots
	age := max(env.Now(ctx).Sub(s.Start), 0)
	slot := age / s.Length
	h.tickAt = s.Start.Add(slot * s.Length).Add(s.Length)
	h.gate.reach(View{Round: uint64(slot)})
	h.post(rule.Host, Tick{Slot: uint64(slot), Elapsed: age % s.Length, Length: s.Length})
}

// flush makes all that has been handled visible to the rules, the application and the peers, in
// one transaction.
func (h *runner) flush(ctx context.Context) error {
	if h.started && !h.over {
		if err := h.plan(ctx); err != nil {
			return err
		}
		if h.gate.moved {
			h.gate.moved, h.inputs = false, append(h.earlyFacts.release(h.gate.due), h.inputs...)
		}
	}
	h.status.Stats.Bodies, h.status.Stats.EarlyBytes = len(h.bodies), h.earlyFacts.bytes+h.earlyDecisions.bytes
	var bodies map[chain.Hash][]byte
	if h.changed.bodies {
		bodies = h.servedBodies()
	}
	posted, err := stm.Query(ctx, func(tx *stm.Tx) int {
		g := &h.gossip
		h.journal.publish(tx)
		h.app.publish(tx)
		h.publishFeeds(tx)
		if h.mayRepeat() {
			h.alarm.ringBy(tx, h.repeatAt)
		}
		if h.changed.facts {
			g.facts.Set(tx, h.gate.held)
		}
		if h.changed.bodies {
			g.bodies.Set(tx, bodies)
		}
		if h.changed.decided {
			g.decided.Set(tx, h.history.decidedRange)
		}
		h.publishDigests(tx)
		if g.members.Get(tx) != h.tip.set() {
			g.members.Set(tx, h.tip.set())
			h.outboxes.reset(tx, h.tip.set())
		}
		if !slices.Equal(g.missing.Get(tx), h.missing) {
			g.missing.Set(tx, slices.Clone(h.missing))
		}
		h.outboxes.put(tx, h.letters, h.config.Limits.QueueBytes)
		g.progress.Set(tx, h.status)
		return h.offer(tx)
	})
	h.toRules, h.letters, h.journal.staged, h.app.staged = slices.Delete(h.toRules, 0, posted), nil, nil, nil
	h.changed.facts, h.changed.bodies, h.changed.decided = false, false, false
	if err != nil {
		return err
	}
	return h.tidyJournal(ctx)
}

func (h *runner) emit(ctx context.Context, e Event) {
	e.Epoch, e.Round = h.tip.epoch, h.entered.Round
	if e.Height == 0 {
		e.Height = h.tip.height + 1
	}
	h.config.Events.Emit(ctx, e)
}
