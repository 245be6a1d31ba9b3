package mempool

import (
	"github.com/synodkit/synod/stm/persist"
)

// pass validates transactions one after another and collects those that stay. It belongs to one task.
type pass[S, X any] struct {
	check  func(S, X) (S, error)
	state  S
	built  *persist.SeqEdit[*item[X]] // nil while none stays
	size   share
	lanes  lanes
	held   map[string]share // what lanes hold beyond lanes, or less
	ticket uint64           // the next new one

	failure error // a local one of the ledger: the pass must not be committed

	placed  []slot[X] // of those that were validated
	refused []refusal[X]
	revived []slot[X] // that stay and were not pending

	part    bool     // not all were validated, but only those of
	touched []string // these parts
}

// refusal is a transaction that does not stay.
type refusal[X any] struct {
	item *item[X]
	err  error
}

// begin makes the pass start with what is pending, but for some.
func (q *pass[S, X]) begin(from *content[S, X], without []slot[X]) {
	q.built, q.size, q.lanes = from.order.Edit(), from.size, from.lanes
	for _, s := range without {
		q.built.Delete(s.ticket)
		q.size = q.size.minus(s.size())
		q.hold(s.lane, share{}.minus(s.size()))
	}
}

func (q *pass[S, X]) hold(lane string, size share) {
	if lane == "" {
		return
	}
	if q.held == nil {
		q.held = map[string]share{}
	}
	q.held[lane] = q.held[lane].plus(size)
}

// add validates a transaction; ticket 0 gives it a new one.
func (q *pass[S, X]) add(s slot[X]) bool {
	if q.failure != nil {
		return false
	}
	state, err := q.check(q.state, s.x)
	if isLocal(err) {
		q.failure = err
		return false
	}
	if err != nil {
		q.refuse(s.item, err)
		return false
	}
	if s.ticket == 0 {
		s.ticket = q.ticket
		q.ticket++
	}
	q.state = state
	if q.built == nil {
		q.built = persist.NewSeq[*item[X]](s.ticket).Edit()
	}
	q.built.Set(s.ticket, s.item)
	q.size = q.size.plus(s.size())
	q.hold(s.lane, s.size())
	q.placed = append(q.placed, s)
	return true
}

// accepts reports whether add would succeed.
func (q *pass[S, X]) accepts(s slot[X]) bool {
	_, err := q.check(q.state, s.x)
	return err == nil
}

func (q *pass[S, X]) refuse(it *item[X], err error) {
	q.refused = append(q.refused, refusal[X]{it, &RefusedError{it.id, err}})
}

// order is what stays, to be followed by ticket next.
func (q *pass[S, X]) order(next uint64) order[X] {
	if q.built != nil {
		o := q.built.Seq()
		for first := range o.All() {
			return o.Drop(first)
		}
	}
	return persist.NewSeq[*item[X]](next)
}

// revive is add for one that was not pending.
func (q *pass[S, X]) revive(s slot[X]) bool {
	ok := q.add(s)
	if ok {
		q.revived = append(q.revived, q.placed[len(q.placed)-1])
	}
	return ok
}
