package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// runningTable is a rule.Module of any table.
type runningTable interface {
	Run(ctx context.Context) error
	Offer(tx *stm.Tx, from rule.Peer, bodies ...any) bool
	Why(ctx context.Context, rule string) ([]string, error)
}

func openTable(ctx context.Context, t rule.Table[any], name string, w rule.Wiring) (runningTable, *rule.Space, error) {
	var space *rule.Space
	declare := t.New
	t.Name, t.New = name, func(s *rule.Space) any { space = s; return declare(s) }
	t.Rules = append([]rule.Rule[any]{ruleReturnMark()}, t.Rules...) // first, so that no other rule sees a mark
	m, err := rule.Open(ctx, t, w)
	return m, space, err
}

// rulesQueue holds the messages for the rules, in order, until the rules have room.
type rulesQueue struct{ waiting []rule.Message }

// post queues a message of the host.
func (q *rulesQueue) post(message any) { q.postFrom(rule.Host, message) }

func (q *rulesQueue) postFrom(from rule.Peer, message any) {
	q.waiting = append(q.waiting, rule.Message{From: from, Body: message})
}

func (q *rulesQueue) len() int { return len(q.waiting) }

// offer returns how many messages the rules had room for. Pass that to drop after the transaction.
func (q *rulesQueue) offer(tx *stm.Tx, rules runningTable) (n int) {
	for n < len(q.waiting) && rules.Offer(tx, q.waiting[n].From, q.waiting[n].Body) {
		n++
	}
	return n
}

func (q *rulesQueue) drop(n int) { q.waiting = slices.Delete(q.waiting, 0, n) }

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
	poolFloors   []gate.View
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
	if !slices.EqualFunc(l.kinds, l.floors, func(k *poolKind, was gate.View) bool { return k.floor(l.space) == was }) {
		floors := l.readFloors()
		l.floors = floors
		if slices.ContainsFunc(floors, func(v gate.View) bool { return v.Round > 0 }) { // the host knows of heights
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

// take removes the messages that wait for the host.
func (l *rulesLink) take(tx *stm.Tx) []rule.Message {
	all := l.out.Get(tx)
	if len(all) > 0 {
		l.out.Set(tx, nil)
	}
	return all
}
