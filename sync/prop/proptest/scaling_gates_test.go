package proptest_test

import (
	"context"
	"time"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// handedOver has n tasks wait for something that only the measuring task gives back.
func handedOver(name string, open func() (acquire operation, release func(*stm.Tx))) workload {
	w := idleReceivers(name, func(ctx context.Context) (send, recv operation) {
		acquire, release := open()
		check(acquire(ctx))
		return func(ctx context.Context) error { stm.Commit(ctx, release); return nil }, acquire
	})
	w.name = name + ": n waiters, one round trip"
	return w
}

func gateWorkloads() []workload {
	return []workload{
		handedOver("gate.Semaphore (prop.Line)", func() (operation, func(*stm.Tx)) {
			s := gate.NewSemaphore(1)
			return func(ctx context.Context) error { return s.Acquire(ctx, 1) }, func(tx *stm.Tx) { s.Release(tx, 1) }
		}),
		handedOver("gate.RWLock", func() (operation, func(*stm.Tx)) { l := gate.NewRWLock(); return l.Lock, l.Unlock }),
		handedOver("gate.RAWLock", func() (operation, func(*stm.Tx)) {
			l := gate.NewRAWLock()
			return func(ctx context.Context) error { return l.Acquire(ctx, gate.Append) },
				func(tx *stm.Tx) { l.Release(tx, gate.Append) }
		}),
		handedOver("gate.Limiter", func() (operation, func(*stm.Tx)) {
			l := gate.NewLimiter(time.Hour, 1)
			return func(ctx context.Context) error { return l.Wait(ctx, 1) }, func(tx *stm.Tx) { l.Return(tx, 1) }
		}),
		{"gate.Latch: n counts and n waiters, one of each", latchWorkload},
		{"gate.Barrier: n parties, one arrival", func(ctx context.Context, r *trial) {
			b := gate.NewBarrier(r.n)
			r.crowd(ctx, r.n-1, func(ctx context.Context, _ int) error { return errOf(b.Await(ctx)) })
			r.measure(ctx, r.n, func() { check(errOf(b.Await(ctx))) })
		}},
		{"gate.LeakyBucket: n wait until it is empty, one top-up", func(ctx context.Context, r *trial) {
			b := gate.NewLeakyBucket(time.Hour, 8)
			topUp := func() { stm.Commit(ctx, func(tx *stm.Tx) { b.TopUp(tx, 1) }) }
			topUp()
			r.crowd(ctx, r.n, func(ctx context.Context, _ int) error {
				return stm.Await(ctx, func(tx *stm.Tx) bool { return b.Empty(tx) })
			})
			r.measure(ctx, 1, topUp)
		}},
		{"gate.Leases: n leases, one looked up and replaced", leasesWorkload},
	}
}

func latchWorkload(ctx context.Context, r *trial) {
	r.oneShots(ctx, func(context.Context) (fire, wait operation) {
		l := gate.NewLatch(r.n)
		return func(ctx context.Context) error {
			for range r.n {
				r.settle(ctx)
				stm.Commit(ctx, l.CountDown)
			}
			return nil
		}, func(ctx context.Context) error { return stm.Do(ctx, l.Wait) }
	})
}

func leasesWorkload(ctx context.Context, r *trial) {
	l, held, key := gate.NewLeases[int]("leases"), make([]*gate.Lease[int], r.n), 0
	replace := func() {
		key = (key + 1) % r.n
		old := held[key]
		stm.Commit(ctx, func(tx *stm.Tx) {
			if l.Held(tx)(key) {
				l.Release(tx, old)
			}
			held[key] = l.Take(tx, time.Hour, key)
		})
	}
	for range r.n {
		replace()
	}
	r.measure(ctx, 1, replace)
}
