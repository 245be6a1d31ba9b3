package proptest_test

import (
	"context"
	"time"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cache"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

func echo(_ context.Context, v int) (int, error) { return v, nil }

// onPool runs a kind of workload on a pool whose workers belong to the trial.
func onPool(kind func(name string, p pipe) workload) workload {
	return workload{kind("pipeline.Pool", nil).name, func(ctx context.Context, r *trial) {
		pool := pipeline.NewPool(pipeline.PoolConfig{Workers: 2, Capacity: 2}, echo)
		r.crowd(ctx, 1, func(ctx context.Context, _ int) error { return pool.Run(ctx) })
		kind("", func(context.Context) (send, recv operation) { return sending(pool), receiving(pool) }).run(ctx, r)
	}}
}

func batcherPipe(size int) pipe {
	return func(context.Context) (send, recv operation) {
		b := pipeline.NewBatcher(pipeline.BatchConfig[int]{Size: size, Delay: time.Nanosecond})
		return sending(b), func(ctx context.Context) error { return errOf(b.Next(ctx)) }
	}
}

func blockWorkloads() []workload {
	return []workload{
		onPool(idleReceivers), onPool(blockedSenders),
		idleReceivers("pipeline.Batcher", batcherPipe(2)), blockedSenders("pipeline.Batcher", batcherPipe(1)),
		{"pipeline.Map: n idle workers, one round trip", func(ctx context.Context, r *trial) {
			in, out := fifoOf(1), fifoOf(1)
			stage := pipeline.Map(pipeline.From(in), pipeline.PoolConfig{Workers: r.n}, echo)
			r.crowd(ctx, 1, func(ctx context.Context, _ int) error {
				return stage(ctx, func(v int) error { return errOf(prop.Send(ctx, out, v)) })
			})
			send, recv := sending(in), receiving(out)
			r.measure(ctx, 1, func() { check(send(ctx)); check(recv(ctx)) })
		}},
		{"cache.Cache: n callers of one load, one delivery", func(ctx context.Context, r *trial) {
			c := cache.New[*cell.Promise[int]](ctx, r.scope, cache.Config[int]{Capacity: 4, TTL: time.Hour})
			r.oneShots(ctx, func(context.Context) (fire, wait operation) {
				p := cell.NewPromise[int]()
				load := func(ctx context.Context) (int, error) { return stm.Atomically(ctx, p.Await) }
				return sending(p), func(ctx context.Context) error { return errOf(c.Get(ctx, p, load)) }
			})
		}},
	}
}
