package host

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// runningTable is a rule.Module of any table.
type runningTable interface {
	Run(ctx context.Context) error
	Offer(tx *stm.Tx, from rule.Peer, bodies ...any) bool
	Why(ctx context.Context, rule string) ([]string, error)
}

type tableOpener func(context.Context, Epoch, rule.Wiring) (runningTable, *rule.Space, error)

func (f anyFamily) openTable(ctx context.Context, e Epoch, w rule.Wiring) (runningTable, *rule.Space, error) {
	var space *rule.Space
	t := f.Table(e)
	declare := t.New
	t.Name, t.New = keyspace(f.Name).table(e.Number), func(s *rule.Space) any { space = s; return declare(s) }
	t.Rules = append([]rule.Rule[any]{ruleReturnMark[any]()}, t.Rules...) // first, so that no other rule sees a mark
	m, err := rule.Open(ctx, t, w)
	return m, space, err
}

func observerOf(members *consensus.Set) rule.Peer { return rule.Peer(members.Len()) }

var errEpochOver = errors.New("the epoch is over")

// runEpoch runs the rules until the members change, or until the replica may begin to vote.
func (h *runner) runEpoch(ctx context.Context) error {
	if h.tip.epoch > 0 {
		if err := h.keys.forgetTable(ctx, h.config.Store, h.tip.epoch-1); err != nil {
			return err
		}
	}
	link, err := h.beginEpoch(ctx)
	if err != nil {
		return err
	}
	rules := h.rules
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("rules", rules.Run)
		s.Go("start", func(ctx context.Context) error { return link.announceStart(ctx, rules) })
		if err := h.serve(ctx); err != nil {
			return err
		}
		return errEpochOver
	})
	if panicked := (*registry.PanicError)(nil); !errors.Is(err, errEpochOver) || errors.Is(err, rule.ErrBroken) || errors.As(err, &panicked) {
		return err
	}
	ticket, err := h.journal.Apply(ctx, new(store.Batch), store.Visible) // forgetting the table must see all of it
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func (h *runner) beginEpoch(ctx context.Context) (*rulesLink, error) {
	c, e := &h.config, h.family.epochOf(h.tip.validators())
	e.Pace, e.Window, e.Applied, e.Rotation = c.Pace, uint64(c.Limits.Rounds), h.tip.height, h.tip.rotation
	e.signatures = &Verifier{family: h.family, verify: c.Verify}
	if last := h.history.find(h.tip.height); last != nil && h.tip.height < e.First {
		e.Handover = last.Proof
	}
	e.digest = e.Digest()
	self, member := e.Members.Index(c.Self)
	if !member || c.Sign == nil {
		self = -1
	} else if h.tip.height+1 >= h.voteFrom {
		e.Self = rule.Peer(self)
	}
	h.epochState = epochState{
		gate: newGate(e, len(h.family.kinds)), self: self, tickAt: c.Slots.Start, replan: true,
		fromRules: stm.NewVar[[]rule.Message](nil).Label(h.name + " rules' output"),
		needed:    map[chain.Hash]bool{}, decides: map[uint64]Decide{}, offenders: map[int]bool{},
	}
	h.status = Status{Epoch: e.Number, Voting: e.Voting(), Leader: -1, Since: env.Now(ctx), Stats: h.status.Stats}
	h.changed.facts, h.changed.bodies, h.changed.decided = true, true, true
	h.inputs = append(h.earlyFacts.release(func(dueAt) bool { return true }), h.inputs...) // to check their authors

	link := &rulesLink{Store: h.journal.lazyStore, kinds: h.family.kinds, out: h.fromRules}
	wiring := rule.Wiring{Self: e.Self, Cluster: c.Cluster[:], Out: link.send, Trace: c.Trace}
	if e.Voting() {
		wiring.Store = link
	}
	var err error
	if h.rules, link.space, err = h.family.open(ctx, e, wiring); err != nil {
		return nil, err
	}
	link.floors = link.readFloors()
	h.setFloors(link.floors)
	h.emit(ctx, Event{Kind: EventEpoch})
	h.scheduleRepeat(ctx)
	if last := h.history.find(h.tip.height); last != nil && h.tip.height >= e.First {
		h.gate.epoch.LastProof = string(last.Proof)
		h.postLearned(ctx, last)
	}
	h.post(rule.Host, Applied{Height: h.tip.height, Restored: true})
	return link, h.flush(ctx)
}

// endEpoch discards all that is undecided.
func (h *runner) endEpoch(ctx context.Context) {
	h.over, h.toRules, h.needed, h.missing, h.gate.held = true, nil, nil, nil, nil
	h.status.Epoch, h.status.Round, h.status.Leader, h.status.DAG = h.tip.epoch, 0, -1, nil // it is published with the new members
	h.plantTree()
	h.dropBodies(ctx, func(*body) bool { return true })
	h.journal.forget(func(*heldFact) bool { return true })
}

func (h *runner) plantTree() { h.tree = consensus.NewTree(h.tip.value, h.tip.height, math.MaxInt) }

// rulesLink is the host as the task of the rules sees it: their store, and the way of their messages.
type rulesLink struct {
	store.Store
	kinds  []*poolKind
	space  *rule.Space // nil while the table is being opened
	floors poolFloors
	out    *stm.Var[[]rule.Message]
}

// Messages of a rulesLink to the host.
type (
	poolFloors   []View
	rulesStarted struct{}
)

const rulesOutputMax = 1024

func (l *rulesLink) readFloors() poolFloors {
	floors := make(poolFloors, len(l.kinds))
	for i, k := range l.kinds {
		floors[i] = k.floor(l.space)
	}
	return floors
}

// send passes messages to the host, followed by the floors if they have moved.
func (l *rulesLink) send(ctx context.Context, ms []rule.Message) error {
	if !slices.EqualFunc(l.kinds, l.floors, func(k *poolKind, was View) bool { return k.floor(l.space) == was }) {
		floors := l.readFloors()
		l.floors = floors
		if slices.ContainsFunc(floors, func(v View) bool { return v.Round > 0 }) { // the host knows of heights
			ms = append(slices.Clip(ms), rule.Message{To: rule.Host, Body: floors})
		}
	}
	return l.queue(ctx, ms...)
}

func (l *rulesLink) queue(ctx context.Context, ms ...rule.Message) error {
	if len(ms) == 0 {
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		waiting := l.out.Get(tx)
		tx.Check(len(waiting) < rulesOutputMax)
		l.out.Set(tx, slices.Concat(waiting, ms))
		return nil
	})
}

func (l *rulesLink) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	ticket, err := l.Store.Apply(ctx, b, d)
	if err == nil && l.space != nil {
		err = l.send(ctx, nil)
	}
	return ticket, err
}

// announceStart tells the host when the rules have repeated their stored facts and handled the first
// messages. A question is answered within a turn, so a second one shows that turn to be over.
func (l *rulesLink) announceStart(ctx context.Context, rules runningTable) error {
	for range 2 {
		if _, err := rules.Why(ctx, ""); err != nil {
			return err
		}
	}
	return l.queue(ctx, rule.Message{To: rule.Host, Body: rulesStarted{}})
}

// post queues a message for the rules.
func (h *runner) post(from rule.Peer, message any) {
	h.toRules = append(h.toRules, rule.Message{From: from, Body: message})
}

// offer returns how many of the queued messages the rules had room for.
func (h *runner) offer(tx *stm.Tx) (n int) {
	for n < len(h.toRules) && h.rules.Offer(tx, h.toRules[n].From, h.toRules[n].Body) {
		n++
	}
	return n
}

// hear handles a message of the rules.
func (h *runner) hear(ctx context.Context, m rule.Message) error {
	if m.To != rule.Host {
		for i, k := range h.family.kinds {
			if f, ok := k.fromRules(m.Body); ok {
				f.Pool, f.Epoch = i, h.tip.epoch
				return h.speak(ctx, h.family.describeFact(f), m.To)
			}
		}
		return h.sendDirect(m)
	}
	switch x := m.Body.(type) {
	case rulesStarted:
		h.started = true
		return h.replay(ctx)
	case outputMark:
		h.mark = markReturned
	case poolFloors:
		h.setFloors(x)
	case Entered:
		return h.enter(ctx, x)
	case Build:
		h.build, h.replan = &x, true
	case Validate:
		h.requestValidation(x, nil)
	case Prefer:
		h.prefer, h.replan = &x, true
	case Decide:
		return h.decide(x)
	}
	return nil
}

func (h *runner) setFloors(floors poolFloors) {
	h.gate.floors, h.gate.moved = floors, h.gate.moved || h.gate.catchingUp
	h.forgetOutdated()
}

func (h *runner) forgetOutdated() {
	h.gate.prune()
	h.proposals = slices.DeleteFunc(h.proposals, h.gate.outdated)
	h.journal.forget(h.gate.outdated)
	h.changed.facts, h.replan = true, true
}

func (h *runner) enter(ctx context.Context, e Entered) error {
	switch {
	case e.Height != 0 && e.Height <= h.tip.height:
		return nil
	case e.Height > h.tip.height+1 && h.started:
		return fmt.Errorf("%w: %s entered height %d before height %d was applied", rule.ErrBroken, h.name, e.Height, e.Height-1)
	case e.Height > h.tip.height+1: // the store has the rules' state, but not the decisions before it
		return h.refuseToVote(ctx, e.Height)
	}
	if e.Leader < 0 || e.Leader >= h.tip.set().Len() {
		e.Leader = -1
	}
	was, now := h.entered, env.Now(ctx)
	if was.Idle && !e.Idle {
		h.status.Since, h.repeats = now, 0
		h.scheduleRepeat(ctx)
	}
	h.entered, h.idle, h.emptyAt = e, e.Idle, now.Add(h.config.Empty)
	h.status.Round, h.status.Leader, h.status.Idle = e.Round, e.Leader, e.Idle
	if e.Idle {
		h.awaitOutput()
	}
	h.gate.reach(e.View)
	if e.View != was.View {
		h.gate.epoch.Entered, h.gate.moved = e.View, true
		event := Event{Kind: EventRound}
		if e.Leader >= 0 {
			event.Member = h.memberID(e.Leader)
		}
		if e.Round > 0 && h.requests != nil {
			h.requests.restart(ctx)
			h.setOverdue(false)
		}
		h.status.Stats.Rounds++
		h.emit(ctx, event)
	}
	return nil
}
