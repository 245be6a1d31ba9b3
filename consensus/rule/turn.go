package rule

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/stm"
)

// armed is a rule in a module, with what is known of its guards: one that was false stays so until something it has
// read is written.
type armed struct {
	ruleHead
	clause
	domain watcher
	guards []*watcher // by binding
	spare  []*watcher
	all    *summary // of domain and guards
	fired  int      // in the second half of a turn that is about to exceed FiringsMax
}

func (a *armed) fresh() {
	if a.domain.stale = a.bind != nil; a.domain.stale {
		a.resize(len(a.guards))
	} else {
		a.resize(1)
	}
}

// resize forgets everything about the guards.
func (a *armed) resize(n int) {
	a.guards, *a.all = slices.Grow(a.guards[:0], n)[:n], summary{a.domain.reads, true}
	for i := range a.guards {
		if a.guards[i] == nil {
			a.guards[i] = &watcher{rule: a.all}
		}
		a.guards[i].stale = true
	}
}

// turn is one turn's work, dropped if its transaction is run again.
type turn struct {
	number  uint64
	backlog []Message
	queued  int // messages of the backlog that were there before the turn
	batch   int // messages of the backlog that this turn handles
	out     []Message
	early   []Message
	fired   []event
	firings int
	err     error
	work    func(tx *stm.Tx) error
	taken   *parcel
	release bool // a held turn's ticket is done
	awake   bool // not waiting for the disk alone
	asked   []*question

	watched  bool // by the module's observer
	observed []ruletap.Firing
}

// event is a firing, to be traced once it has happened.
type event struct {
	rule    *armed
	binding string
	message any
}

func (m *module) Turn(ctx context.Context) error {
	t := &m.turn
	if t.work == nil {
		t.work = m.attempt
	}
	t.queued, t.firings = len(t.backlog), 0
	m.wind(ctx)
	err := stm.Do(ctx, t.work)
	m.tx.outer = nil
	if err != nil {
		m.space.rollback()
		m.forgetGuards()
		return err
	}
	if t.awake {
		m.asleep, m.hold.news = m.tx.now, 0
	}
	m.credit = m.creditAfterTurn()
	t.backlog = eat(t.backlog, t.batch)
	t.backlog = t.taken.unpack(t.backlog, m.w.Self)
	if t.firings == 0 && len(m.space.dirty) == 0 && !t.release {
		return nil
	}
	if t.firings > 0 {
		t.number++
		m.tell(ctx)
	}
	if len(m.tx.lists().attached) > 0 {
		m.attach()
	}
	return m.settle(ctx)
}

// attempt is the body of a turn's transaction.
func (m *module) attempt(stx *stm.Tx) error {
	t := &m.turn
	m.reset(stx)
	if t.awake = len(m.hold.turns) < m.w.HeldMax; t.awake {
		m.awake()
		m.fetch(stx)
		m.messages()
		if err := m.rest(); err != nil {
			return err
		}
	}
	if len(m.hold.turns) > 0 {
		var err error
		if err, t.release = m.hold.turns[0].ticket.Done(stx); t.release && err != nil {
			return m.undurable(err)
		}
	}
	for _, q := range t.asked {
		m.answer(stx, q)
	}
	if t.firings > 0 || t.batch > 0 || t.taken != nil || t.release {
		return nil
	}
	if t.awake && m.alarm.rung(stx) {
		m.alarm.spent = true
		return nil // for a timer that was put off
	}
	return stm.ErrRetry
}

// time is what has passed since the module's first turn, and a bit: 0 is no time.
func (m *module) time(stx *stm.Tx) int64 {
	now := env.Time(stx)
	if m.birth.IsZero() {
		m.birth = now.Add(-1)
	}
	return int64(now.Sub(m.birth))
}

// reset drops what an earlier attempt has produced.
func (m *module) reset(stx *stm.Tx) {
	t := &m.turn
	m.space.rollback()
	m.tx.outer, m.tx.ended = stx, false //stmvet:ok a rule's Tx has it while the body runs, and not after
	m.tx.now = m.time(stx)
	m.tx.lists().attached, m.tx.watching, m.tx.inAction = nil, false, false
	clear(t.out)
	clear(t.early)
	clear(t.fired)
	clear(t.asked)
	t.out, t.early, t.fired, t.asked = t.out[:0], t.early[:0], t.fired[:0], t.asked[:0]
	clear(t.backlog[t.queued:])
	t.backlog, t.batch = t.backlog[:t.queued], 0
	t.taken, t.release, t.err = nil, false, nil
	t.watched, t.observed = m.observer != nil && m.observer.Watching(), nil
	m.forgetGuards()
}

// forgetGuards follows an attempt that did not commit. If it has fired a rule, it may have
// evaluated guards on state that was rolled back.
func (m *module) forgetGuards() {
	if m.turn.firings == 0 {
		return
	}
	for _, a := range m.rules {
		a.fired = 0
		a.fresh()
	}
	m.turn.firings = 0
}

// fetchMax is the number of messages that are taken and handled in one transaction. More are taken in one of their own
// first, because each Post that comes meanwhile makes the transaction that takes run again.
const fetchMax = 8

// fetch chooses the messages of this turn.
func (m *module) fetch(stx *stm.Tx) {
	t := &m.turn
	if t.queued == 0 {
		if t.taken = m.inbox.take(stx); t.taken != nil && t.taken.total <= min(fetchMax, m.w.DrainMax) {
			t.backlog, t.taken = t.taken.unpack(t.backlog, m.w.Self), nil
		}
	}
	t.batch = min(len(t.backlog), m.w.DrainMax)
	if m.w.WriteBytes == nil {
		return
	}
	room := m.w.DrainBytes
	for i, msg := range t.backlog[:t.batch] {
		if room -= m.w.WriteBytes(msg); room < 0 {
			t.batch = max(i, 1)
			return
		}
	}
}

// awake takes in what has changed by itself: the clock, what was synced, other modules.
func (m *module) awake() {
	m.wrote(m.space.passed(m.asleep, m.tx.now) | m.hold.news | outerBit)
}

// wrote marks the guards that have read something in bits.
func (m *module) wrote(bits uint64) {
	if bits&m.everRead == 0 {
		return
	}
	for i, all := range m.summaries {
		if all.reads&bits == 0 {
			continue
		}
		a := m.rules[i]
		if a.domain.reads&bits != 0 {
			a.domain.invalidate()
		}
		for _, g := range a.guards {
			if g.reads&bits != 0 {
				g.invalidate()
			}
		}
	}
}

// messages gives each message to the first rule that takes it.
func (m *module) messages() {
	t, tx := &m.turn, &m.tx
	tx.writes = 0
	for i := range t.batch {
		msg := &t.backlog[i]
		tx.from = msg.From
		m.message(msg.Body)
	}
	if t.batch > 0 {
		m.wrote(tx.writes)
	}
}

// message gives one to the rules of its type in table order, and then to the pools.
func (m *module) message(body any) {
	if q, ok := body.(*question); ok {
		m.turn.asked = append(m.turn.asked, q)
		return
	}
	for _, a := range m.kind(body) {
		if !a.hear(&m.tx, body) {
			continue
		}
		if m.turn.watched {
			m.observeFiring(a, func() bool { return a.hear(&m.tx, body) })
		}
		m.fire(a, "", body)
		a.take(&m.tx, body)
		if !a.keep {
			return
		}
	}
	for _, h := range m.space.hears {
		if h.hear(&m.tx, body) {
			return
		}
	}
}

// kind are the rules that may take a message of body's type.
func (m *module) kind(body any) []*armed {
	t := reflect.TypeOf(body)
	if t == m.lastType { // messages come in runs
		return m.lastKind
	}
	as, ok := m.kinds[t]
	if !ok && t != nil {
		for _, a := range m.on {
			if t.AssignableTo(a.msg) {
				as = append(as, a)
			}
		}
		m.kinds[t] = as
	}
	m.lastType, m.lastKind = t, as
	return as
}

// rest fires rules about state until none holds.
func (m *module) rest() error {
	for again := true; again; {
		again = false
		for i := range m.summaries {
			if !m.summaries[i].stale {
				continue
			}
			fired, err := m.evaluate(m.rules[i])
			if errors.Is(err, errTurnFull) { // the guards that are still stale begin the next turn
				return m.turn.err
			}
			if err != nil {
				return err
			}
			// Not cleared earlier: a guard that reads Outer can end the attempt at any moment.
			m.summaries[i].stale, again = fired, again || fired
		}
	}
	return m.turn.err
}

// evaluate fires a rule for each binding whose guard is stale and holds.
func (m *module) evaluate(a *armed) (fired bool, _ error) {
	tx := &m.tx
	if a.domain.stale {
		m.rebind(a)
		a.all.reads |= a.domain.reads
		m.everRead |= a.domain.reads
	}
	for i, g := range a.guards {
		if !g.stale {
			continue
		}
		if tx.watch(); !a.when(tx, i) {
			m.space.watchers.evaluated(g, tx)
			a.all.reads |= tx.reads
			m.everRead |= tx.reads
			continue
		}
		fired, tx.watching, tx.writes, tx.grown = true, false, 0, 0
		if err := m.act(a, i); err != nil {
			return true, err
		}
		if a.domain.reads&(tx.writes|tx.grown) != 0 { // by whole cells, as in Machine.follows
			break
		}
	}
	return fired, nil
}

// act does a rule whose guard holds.
func (m *module) act(a *armed, i int) error {
	binding := ""
	if m.w.Trace.On() {
		binding = a.show(i)
	}
	if m.turn.watched {
		m.observeFiring(a, func() bool { return a.when(&m.tx, i) })
	}
	m.fire(a, binding, nil)
	a.do(&m.tx, i)
	m.wrote(m.tx.writes)
	switch {
	case m.turn.firings <= m.w.FiringsMax:
		return m.turn.err
	case m.creditAfterTurn() < 0:
		return m.spins()
	}
	return errTurnFull
}

// Peers can pile up work with many messages and release it with one. So each message earns credit for
// some firings, with which a module pays for turns that do not come to rest.
const (
	creditPerMessage = 8
	creditMax        = 1 << 24
)

var errTurnFull = errors.New("rule: the turn is full")

// creditAfterTurn is negative if messages do not explain the firings.
func (m *module) creditAfterTurn() int {
	credit := min(m.credit+creditPerMessage*m.turn.batch, creditMax)
	if m.turn.firings > m.w.FiringsMax {
		credit -= m.turn.firings
	}
	return credit
}

func (m *module) fire(a *armed, binding string, message any) {
	if m.turn.firings++; m.turn.firings > m.w.FiringsMax/2 {
		a.fired++
	}
	if m.w.Trace.On() {
		m.turn.fired = append(m.turn.fired, event{a, binding, message})
	}
}

func (m *module) spins() error {
	most := m.rules[0]
	for _, a := range m.rules {
		if a.fired > most.fired {
			most = a
		}
	}
	return fmt.Errorf("%w: %s: a turn of %d firings without rest, most of them of %q", ErrBroken, m.table.Name, m.turn.firings, most.name)
}

// tell emits the turn's events.
func (m *module) tell(ctx context.Context) {
	if m.turn.firings > m.w.FiringsMax/2 {
		for _, a := range m.rules {
			a.fired = 0
		}
	}
	for _, e := range m.turn.fired {
		m.w.Trace.Emit(ctx, Fired{m.table.Name, m.w.Self, m.turn.number, e.rule.name, e.binding, e.message})
	}
	for _, f := range m.turn.observed {
		m.observer.Fired(ctx, f)
	}
}

// send implements sink.
func (m *module) send(msg Message, early bool) {
	msg.From = m.w.Self
	if early && m.w.Store != nil {
		m.turn.early = append(m.turn.early, msg)
	} else {
		m.turn.out = append(m.turn.out, msg)
	}
}

// broken implements sink.
func (m *module) broken(what string) {
	if m.turn.err == nil {
		m.turn.err = fmt.Errorf("%w: %s: %s %s", ErrBroken, m.table.Name, m.w.Self, what)
	}
}

// eat drops the first n.
func eat(ms []Message, n int) []Message {
	k := copy(ms, ms[n:])
	clear(ms[k:])
	return ms[:k]
}
