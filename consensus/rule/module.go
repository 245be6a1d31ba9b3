package rule

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// Wiring connects an instance of a table to the world.
type Wiring struct {
	Self    Peer
	Cluster []byte      // whose log this is: another one's refuses to start
	Store   store.Store // nil: nothing survives, and everything counts as durable at once

	// Out takes messages, in the order in which rules have said them, on the module's task. It must not keep ms, and not wait
	// for what may wait for this module, such as the full inbox of another. An error ends the module.
	Out func(ctx context.Context, ms []Message) error

	Trace      trace.Tracer[Fired]
	DrainMax   int // messages a turn; default 256
	InboxMax   int // messages that have come and are not yet taken; default 4096. Then Post waits
	HeldMax    int // turns whose messages wait for the disk; default 64. Then the module waits for it
	FiringsMax int // a turn; default 65,536. More wait for the next, or are ErrBroken: see the package's Errors

	// WriteBytes estimates how much handling m adds to the turn's batch for the store. A turn takes
	// messages worth at most DrainBytes, but at least one. If it is nil, only DrainMax applies.
	WriteBytes func(m Message) int
	DrainBytes int // default: a quarter of store.BatchBytesMax
}

// Fired is the event of one rule that fired, after its turn has committed.
type Fired struct {
	Table   string
	Self    Peer
	Turn    uint64
	Rule    string
	Binding string
	Message any // of an On rule
}

// ErrBroken says that a table has broken a promise: a turn does not come to rest, or the process says two things in one
// slot. The error that wraps it names the rule or the slot.
var ErrBroken = errors.New("rule: a table has broken a promise")

// module implements Module for every type of state.
type module struct {
	table  Table[any]
	w      Wiring
	space  *Space
	inbox  *inbox
	rules  []*armed
	on     []*armed
	kinds  map[reflect.Type][]*armed
	tx     Tx
	turn   turn
	hold   hold
	birth  time.Time // the zero of the module's time
	asleep int64     // the time of the last turn
	alarm  alarm
	credit int // firings; see creditPerMessage

	summaries []summary // of rules

	everRead uint64       // by any guard or domain
	lastType reflect.Type // and its entry in kinds
	lastKind []*armed
	random   *rand.Rand

	observer ruletap.Observer // may be nil
}

func openModule(ctx context.Context, t Table[any], w Wiring) (_ *module, state any, _ error) {
	if t.Name == "" || strings.Contains(t.Name, "\x00") {
		panic("rule: a table without a name")
	}
	defaults(&w)
	s := &Space{self: w.Self, watchers: watchers{}}
	m := &module{table: t, w: w, space: s, inbox: newInbox(t.Name, w.InboxMax), kinds: map[reflect.Type][]*armed{}, alarm: alarm{rang: stm.NewVar(int64(0)).Label(t.Name + " timers")}}
	state = t.New(s)
	s.sealed = true
	if w.Store != nil {
		if err := restore(ctx, w.Store, s, t.Name, identity(s, t.Name, t.Version, w.Cluster)); err != nil {
			return nil, nil, err
		}
	}
	for i := range t.Rules {
		a := &armed{ruleHead: t.Rules[i].ruleHead, clause: t.Rules[i].make(state)}
		if a.on {
			m.on = append(m.on, a)
		} else {
			m.rules = append(m.rules, a)
		}
	}
	m.summaries = make([]summary, len(m.rules))
	for i, a := range m.rules {
		a.all, a.domain.rule = &m.summaries[i], &m.summaries[i]
		a.fresh()
	}
	m.tx.out, m.random, m.observer = m, env.Rand(ctx), ruletap.From(ctx)
	m.hold.delta.prefix = prefix(t.Name)
	return m, state, nil
}

func defaults(w *Wiring) {
	for _, d := range []struct {
		v *int
		n int
	}{{&w.DrainMax, 256}, {&w.DrainBytes, store.BatchBytesMax / 4}, {&w.InboxMax, 4096}, {&w.HeldMax, 64}, {&w.FiringsMax, 1 << 16}} {
		if *d.v <= 0 {
			*d.v = d.n
		}
	}
	if w.Out == nil {
		w.Out = func(context.Context, []Message) error { return nil }
	}
}

func (m *module) Post(ctx context.Context, from Peer, bodies ...any) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if !m.Offer(tx, from, bodies...) {
			return stm.ErrRetry
		}
		return nil
	})
}

func (m *module) Offer(tx *stm.Tx, from Peer, bodies ...any) bool {
	return m.inbox.put(tx, from, bodies)
}

func (m *module) Run(ctx context.Context) error {
	keys, err := keyclaim.Take(ctx, m.w.Store, "a rule table", string(prefix(m.table.Name)))
	if err != nil {
		return fmt.Errorf("rule: %w", err)
	}
	defer keys.Release()
	defer m.unwind()
	if m.observer != nil {
		stopped := m.observer.Running(m)
		defer stopped()
	}
	for _, p := range m.space.hears {
		if ms := p.again(); len(ms) > 0 {
			if err := m.w.Out(ctx, ms); err != nil {
				return err
			}
		}
	}
	for {
		if err := ctx.Err(); err != nil { // a turn that can commit does, so a busy module would never notice
			return fmt.Errorf("rule: %s: %w: %w", m.table.Name, err, context.Cause(ctx))
		}
		if err := m.Turn(ctx); err != nil {
			return err
		}
		if m.tx.ended {
			return m.flush(ctx)
		}
	}
}

// question is somebody's wish to know what blocks a rule.
type question struct {
	rule   string
	answer *stm.Var[[]string]
	waits  *stm.Var[[]ruletap.Wait] // set instead of the others to ask about all rules
}

func (m *module) Why(ctx context.Context, rule string) ([]string, error) {
	q := &question{rule: rule, answer: stm.NewVar[[]string](nil)}
	if err := m.Post(ctx, Host, q); err != nil {
		return nil, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) []string {
		a := q.answer.Get(tx)
		tx.Check(a != nil)
		return a
	})
}

func (m *module) answer(tx *stm.Tx, q *question) {
	if q.waits != nil {
		q.waits.Set(tx, m.waits())
		return
	}
	as := []string{}
	for _, a := range m.rules {
		if a.name == q.rule {
			as = append(as, why(&a.clause, &m.tx)...)
		}
	}
	q.answer.Set(tx, as)
}
