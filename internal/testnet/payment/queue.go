package payment

import (
	"context"
	"reflect"

	"github.com/synodkit/synod/chain/sign"
)

// queue is where the new payments of one key and one journal wait. One of them leads, and takes others
// into its batch. They stay in their own calls, so each keeps its deadline and its cancellation.
type queue struct {
	lead  chan struct{} // full while a payment leads
	join  chan *member  // from which the leader receives
	users int           // guarded by payments.mu
}

type queueKey struct {
	sender  sign.PublicKey
	journal any
}

// enterQueue returns the queue of a payment, which must call leave.
func (s *payments) enterQueue(p *payment) (_ *queue, leave func()) {
	key := queueKey{p.order.Sender, p.entry.journal}
	if !reflect.ValueOf(key.journal).Comparable() { // nothing shows which payments share such a store
		key.journal = p
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[key]
	if q == nil {
		q = &queue{lead: make(chan struct{}, 1), join: make(chan *member)}
		s.queues[key] = q
	}
	q.users++
	return q, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if q.users--; q.users == 0 {
			delete(s.queues, key)
		}
	}
}

// begin takes a nonce and makes the first attempt. It returns errWaiting if all is well, and also if the
// payment has to begin again.
func (p *payment) begin(ctx context.Context) error {
	q, leave := p.payer.payments.enterQueue(p)
	defer leave()
	m := &member{payment: p, tasks: make(chan func(context.Context)), left: make(chan struct{}), result: errWaiting}
	select {
	case q.lead <- struct{}{}:
		defer func() { <-q.lead }()
		return m.lead(ctx, q)
	case q.join <- m:
		return m.serve(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// take returns up to limit payments that are waiting now. It waits for none.
func (q *queue) take(limit int) (members []*member) {
	for len(members) < limit {
		select {
		case m := <-q.join:
			members = append(members, m)
		default:
			return members
		}
	}
	return members
}

// member is a payment in a batch. The leader may use its payment only during one of its tasks, since its
// call may return at any other time.
type member struct {
	*payment
	tasks chan func(context.Context) // closed at the end of the batch
	left  chan struct{}              // closed once it takes no more tasks

	draft     record
	raw       []byte // signed with the draft's nonce; nil if the dry run has stopped it
	rehearsed bool   // the node has made its dry run
	result    error  // for begin
}

// serve runs the leader's tasks with the member's own context.
func (m *member) serve(ctx context.Context) error {
	defer close(m.left)
	for {
		select {
		case task, open := <-m.tasks:
			if !open {
				return m.result
			}
			task(ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// start begins a task in the member's call, and reports false if that has returned.
func (m *member) start(task func(context.Context)) bool {
	select {
	case m.tasks <- task:
		return true
	case <-m.left:
		return false
	}
}
