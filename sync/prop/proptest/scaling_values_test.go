package proptest_test

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
	"github.com/synodkit/synod/sync/topic"
)

func workloads() []workload {
	return slices.Concat(queueWorkloads(), cellWorkloads(), broadcastWorkloads(), gateWorkloads(), taskWorkloads(), blockWorkloads())
}

// operation is a call that may block.
type operation = func(ctx context.Context) error

// pipe makes a primitive and returns its two ends.
type pipe func(ctx context.Context) (send, recv operation)

// sending sends distinct values.
func sending(s prop.Sink[int]) operation {
	var last atomic.Int64
	return func(ctx context.Context) error { return errOf(prop.Send(ctx, s, int(last.Add(1)))) }
}

func receiving[T any](s prop.Source[T]) operation {
	return func(ctx context.Context) error { return errOf(prop.Recv(ctx, s)) }
}

func fifoOf(capacity int) *queue.Queue[int] { return queue.FIFO(capacity, queue.Wait[int]()) }

func queuePipe(open func() *queue.Queue[int]) pipe {
	return func(context.Context) (send, recv operation) { q := open(); return sending(q), receiving(q) }
}

func fifoPipe(capacity int) pipe {
	return queuePipe(func() *queue.Queue[int] { return fifoOf(capacity) })
}

func chanPipe(context.Context) (send, recv operation) {
	c := event.NewChan[int]()
	return func(ctx context.Context) error { return c.Send(ctx, 1) },
		func(ctx context.Context) error { return errOf(c.Recv(ctx)) }
}

// idleReceivers sends one value at a time to n idle receivers, and awaits the acknowledgement.
func idleReceivers(name string, p pipe) workload { return acknowledged(name, p, fifoPipe(1)) }

func acknowledged(name string, p, acks pipe) workload {
	return workload{name + ": n idle receivers, one round trip", func(ctx context.Context, r *trial) {
		send, recv := p(ctx)
		ack, acked := acks(ctx)
		r.crowd(ctx, r.n, func(ctx context.Context, _ int) error {
			if err := recv(ctx); err != nil {
				return err
			}
			return ack(ctx)
		})
		r.measure(ctx, 1, func() { check(send(ctx)); check(acked(ctx)) })
	}}
}

// blockedSenders receives from n senders that always have another value.
func blockedSenders(name string, p pipe) workload {
	return workload{name + ": n blocked senders, one value", func(ctx context.Context, r *trial) {
		send, recv := p(ctx)
		r.crowd(ctx, r.n, func(ctx context.Context, _ int) error { return send(ctx) })
		r.measure(ctx, 1, func() { check(recv(ctx)) })
	}}
}

func queueWorkloads() []workload {
	lifo := queuePipe(func() *queue.Queue[int] { return queue.LIFO(1, queue.Wait[int]()) })
	priority := queuePipe(func() *queue.Queue[int] { return queue.Priority(1, cmp.Compare[int], queue.Wait[int]()) })
	takenBy := func(name string, take func(ctx context.Context, q, other *queue.Queue[int]) error) workload {
		return idleReceivers(name, func(context.Context) (send, recv operation) {
			q, other := fifoOf(1), fifoOf(1)
			return sending(q), func(ctx context.Context) error { return take(ctx, q, other) }
		})
	}
	return []workload{
		idleReceivers("queue.FIFO", fifoPipe(64)), blockedSenders("queue.FIFO", fifoPipe(1)),
		idleReceivers("queue.LIFO", lifo), blockedSenders("queue.LIFO", lifo),
		idleReceivers("queue.Priority", priority), blockedSenders("queue.Priority", priority),
		idleReceivers("queue.Unbounded", queuePipe(func() *queue.Queue[int] { return queue.Unbounded[int](new(queue.Gauge)) })),
		blockedSenders("Queue.Reserve", func(context.Context) (send, recv operation) {
			q := fifoOf(1)
			return func(ctx context.Context) error {
				place, err := stm.Atomically(ctx, q.Reserve)
				if err == nil {
					stm.Commit(ctx, func(tx *stm.Tx) { place.Fill(tx, 1) })
				}
				return err
			}, receiving(q)
		}),
		takenBy("prop.Batch", func(ctx context.Context, q, _ *queue.Queue[int]) error { return errOf(prop.Batch(ctx, q, 8)) }),
		takenBy("event.Choose of two queues and a timeout", func(ctx context.Context, q, other *queue.Queue[int]) error {
			timeout := event.Wrap(event.After(time.Hour), func(time.Time) (int, error) { return 0, context.DeadlineExceeded })
			return errOf(event.Sync(ctx, event.Choose(timeout, event.Tx(other.Take), event.Tx(q.Take))))
		}),
		idleReceivers("event.Chan", chanPipe), blockedSenders("event.Chan", chanPipe),
		idleReceivers("stm.Cond", condPipe),
	}
}

// condPipe is a hand-written wait for a counter.
func condPipe(context.Context) (send, recv operation) {
	count := stm.NewVar(0)
	positive := stm.NewCond(func(tx *stm.Tx) bool { return count.Get(tx) > 0 })
	add := func(n int) operation {
		return func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				if n < 0 && !positive.Holds(tx) {
					return stm.ErrRetry
				}
				count.Set(tx, count.Get(tx)+n)
				return nil
			})
		}
	}
	return add(1), add(-1)
}

func cellWorkloads() []workload {
	mvar := func(context.Context) (send, recv operation) {
		m := cell.NewMVar[int]()
		return sending(m), receiving(m)
	}
	mailbox := func(context.Context) (send, recv operation) {
		m := cell.NewMailbox(1, func(v int) int { return v }, func(_, v int) int { return v })
		return sending(m), func(ctx context.Context) error {
			return m.Work(ctx, func(context.Context, int) error { return nil })
		}
	}
	return []workload{
		idleReceivers("cell.MVar", mvar), blockedSenders("cell.MVar", mvar),
		idleReceivers("cell.Mailbox", mailbox), blockedSenders("cell.Mailbox", mailbox),
		idleReceivers("cell.Watch, shared Reader", func(ctx context.Context) (send, recv operation) {
			w := cell.NewWatch(0)
			return sending(w), watching(ctx, w)
		}),
		idleReceivers("topic, shared Subscription", func(ctx context.Context) (send, recv operation) {
			t := topic.New[int](8)
			return sending(t), subscribed(ctx, t)
		}),
	}
}

func watching(ctx context.Context, w *cell.Watch[int]) operation {
	reader := w.Reader()
	stm.Commit(ctx, reader.Skip)
	return receiving(reader)
}

func subscribed(ctx context.Context, t *topic.Topic[int]) (recv operation) {
	stm.Commit(ctx, func(tx *stm.Tx) { recv = receiving(t.Subscribe(tx, 8)) })
	return recv
}

// broadcast publishes to n listeners and waits until all have the value. An operation is one delivery.
func (r *trial) broadcast(ctx context.Context, publish operation, listener func() operation) {
	listeners := make([]operation, r.n)
	for i := range listeners {
		listeners[i] = listener()
	}
	ack, acked := fifoPipe(1)(ctx)
	var delivered atomic.Int64
	r.crowd(ctx, r.n, func(ctx context.Context, i int) error {
		if err := listeners[i](ctx); err != nil || delivered.Add(1)%int64(r.n) != 0 {
			return err
		}
		return ack(ctx)
	})
	r.measure(ctx, r.n, func() { check(publish(ctx)); check(acked(ctx)) })
}

// oneShots is broadcast for a primitive that is used once. open makes the one for the next round.
func (r *trial) oneShots(ctx context.Context, open pipe) {
	var fires, waits []operation
	for range 2*r.ops/r.n + 1 {
		fire, wait := open(ctx)
		fires, waits = append(fires, fire), append(waits, wait)
	}
	inTurn := func(left []operation) operation {
		return func(ctx context.Context) error { f := left[0]; left = left[1:]; return f(ctx) }
	}
	r.broadcast(ctx, inTurn(fires), func() operation { return inTurn(waits) })
}

func broadcastWorkloads() []workload {
	return []workload{
		{"cell.Watch: n readers, one delivery", func(ctx context.Context, r *trial) {
			w := cell.NewWatch(0)
			r.broadcast(ctx, sending(w), func() operation { return watching(ctx, w) })
		}},
		{"topic: n subscribers, one delivery", func(ctx context.Context, r *trial) {
			t := topic.New[int](8)
			r.broadcast(ctx, sending(t), func() operation { return subscribed(ctx, t) })
		}},
		{"cell.Promise: n waiters, one delivery", func(ctx context.Context, r *trial) {
			r.oneShots(ctx, func(context.Context) (fire, wait operation) {
				p := cell.NewPromise[int]()
				return sending(p), func(ctx context.Context) error { return errOf(stm.Atomically(ctx, p.Await)) }
			})
		}},
	}
}
