package prop_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cache"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
	"github.com/synodkit/synod/sync/topic"
)

const (
	arrivalGap  = 10*time.Millisecond + time.Microsecond // no arrival coincides with a timeout
	serviceTime = 7 * time.Millisecond
)

// steadyLoad is requests at 70% of capacity, each with a timeout of a second.
type steadyLoad struct {
	stalled atomic.Bool
	tasks   sync.WaitGroup
	serve   func(step func(context.Context) error) // repeats step in the background
}

type requestFunc = func(ctx context.Context, number int) error

// work is what a primitive guards. Its first call stalls for three seconds, whatever its context says.
func (l *steadyLoad) work(ctx context.Context) error {
	if !l.stalled.Swap(true) {
		_ = env.Sleep(env.WithoutCancel(ctx), 3*time.Second)
	}
	return env.Sleep(ctx, serviceTime)
}

type job = *cell.Promise[bool]

// handOver sends each request to a consumer, and waits for its answer.
func (l *steadyLoad) handOver(send func(context.Context, job) error, take func(context.Context) ([]job, error)) requestFunc {
	l.serve(func(ctx context.Context) error {
		jobs, err := take(ctx)
		for _, j := range jobs {
			err = j.Fulfil(ctx, func(ctx context.Context) (bool, error) { return true, l.work(ctx) })
		}
		return err
	})
	return func(ctx context.Context, _ int) error {
		j := cell.NewPromise[bool]()
		err := send(ctx, j)
		if err == nil {
			_, err = stm.Atomically(ctx, j.Await)
		}
		return err
	}
}

func into(s prop.Sink[job]) func(context.Context, job) error {
	return func(ctx context.Context, j job) error { _, err := prop.Send(ctx, s, j); return err }
}

func outOf(s prop.Source[job]) func(context.Context) ([]job, error) {
	return func(ctx context.Context) ([]job, error) { return prop.Batch(ctx, s, 1) }
}

func carriers() map[string]func(*steadyLoad) requestFunc {
	direct := func(q interface {
		prop.Sink[job]
		prop.Source[job]
	}) func(*steadyLoad) requestFunc {
		return func(l *steadyLoad) requestFunc { return l.handOver(into(q), outOf(q)) }
	}
	return map[string]func(*steadyLoad) requestFunc{
		"FIFO":     direct(queue.FIFO(200, queue.Wait[job]())),
		"LIFO":     direct(queue.LIFO(8, queue.Wait[job]())),
		"Priority": direct(queue.Priority(8, func(a, b job) int { return 0 }, queue.Wait[job]())),
		"MVar":     direct(cell.NewMVar[job]()),
		"Mailbox":  direct(cell.NewMailbox(8, func(j job) job { return j }, func(_, j job) job { return j })),
		"Batcher": func(l *steadyLoad) requestFunc {
			b := pipeline.NewBatcher(pipeline.BatchConfig[job]{Size: 8, Delay: 50 * time.Millisecond})
			return l.handOver(into(b), b.Next)
		},
		"Pool": func(l *steadyLoad) requestFunc {
			p := pipeline.NewPool(pipeline.PoolConfig{Workers: 1}, func(ctx context.Context, j job) (job, error) { return j, l.work(ctx) })
			l.serve(p.Run)
			return l.handOver(into(p), outOf(p))
		},
		"Chan": func(l *steadyLoad) requestFunc {
			c := event.NewChan[job]()
			return l.handOver(c.Send, func(ctx context.Context) ([]job, error) {
				j, err := c.Recv(ctx)
				if err != nil {
					return nil, err
				}
				return []job{j}, nil
			})
		},
		"Topic": func(l *steadyLoad) requestFunc {
			all := topic.New[job](200)
			s := stm.Peek(context.Background(), func(tx *stm.Tx) *topic.Subscription[job] { return all.Subscribe(tx, 200) })
			return l.handOver(into(all), func(ctx context.Context) ([]job, error) {
				item, err := stm.Atomically(ctx, s.Take)
				if err != nil {
					return nil, err
				}
				return []job{item.Value}, nil
			})
		},
	}
}

func gates() map[string]func(*steadyLoad, context.Context, int) error {
	permits, lock, limiter := gate.NewSemaphore(4), gate.NewRAWLock(), gate.NewLimiter(serviceTime, 400)
	barrier, leases, bucket := gate.NewBarrier(4), gate.NewLeases[int]("leases"), gate.NewLeakyBucket(serviceTime, 4)
	return map[string]func(*steadyLoad, context.Context, int) error{
		"Semaphore": func(l *steadyLoad, ctx context.Context, i int) error { return permits.With(ctx, 4-i%4, l.work) },
		"locks": func(l *steadyLoad, ctx context.Context, i int) error {
			return lock.With(ctx, []gate.Mode{gate.Write, gate.Read, gate.Append}[i%3], l.work)
		},
		"Limiter": func(_ *steadyLoad, ctx context.Context, i int) error {
			if i < 3 {
				return limiter.Wait(env.WithoutCancel(ctx), 200) // empties it, and blocks the line
			}
			return errors.Join(limiter.Wait(ctx, 1), env.Sleep(ctx, 200*time.Millisecond))
		},
		"Barrier": func(_ *steadyLoad, ctx context.Context, i int) error {
			if i >= 2 && i < 300 {
				return nil // the first two wait in vain
			}
			_, err := barrier.Await(ctx)
			return err
		},
		"Leases": func(l *steadyLoad, ctx context.Context, _ int) error {
			mine, err := stm.Query(ctx, func(tx *stm.Tx) *gate.Lease[int] {
				tx.Check(!leases.Held(tx)(0))
				return leases.Take(tx, 2*time.Second, 0)
			})
			if err != nil {
				return err
			}
			return errors.Join(l.work(ctx), stm.Do(ctx, func(tx *stm.Tx) error { leases.Release(tx, mine); return nil }))
		},
		"LeakyBucket": func(l *steadyLoad, ctx context.Context, i int) error {
			if i == 0 {
				return errors.Join(stm.Do(ctx, func(tx *stm.Tx) error { bucket.Pause(tx); return nil }), l.work(ctx),
					stm.Do(ctx, func(tx *stm.Tx) error { bucket.Resume(tx); return nil }))
			}
			return stm.Await(ctx, func(tx *stm.Tx) bool { return bucket.Fill(tx, 1) })
		},
	}
}

func hotKey(l *steadyLoad) requestFunc {
	made := make(chan *cache.Cache[int, int], 1)
	l.serve(func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			made <- cache.New[int](ctx, s, cache.Config[int]{Capacity: 1, TTL: time.Second})
			<-ctx.Done()
			return ctx.Err()
		})
	})
	hot := <-made
	return func(ctx context.Context, _ int) error {
		_, err := hot.Get(ctx, 0, func(ctx context.Context) (int, error) {
			return 1, errors.Join(l.work(ctx), env.Sleep(ctx, 200*time.Millisecond))
		})
		return err
	}
}

// A backlog must not sustain itself by serving only callers who are about to give up.
func TestPrimitivesRecoverFromAStallUnderSteadyLoad(t *testing.T) {
	for kind, limit := range map[string]func(context.Context, time.Duration) (context.Context, context.CancelFunc){
		"deadline": context.WithTimeout,
		"disconnect": func(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(ctx)
			time.AfterFunc(d, cancel)
			return ctx, cancel
		},
	} {
		all := carriers()
		all["Cache"] = hotKey
		for name, request := range gates() {
			all[name] = func(l *steadyLoad) requestFunc {
				return func(ctx context.Context, i int) error { return request(l, ctx, i) }
			}
		}
		for name, setUp := range all {
			t.Run(kind+"/"+name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { checkRecovery(t, setUp, limit) }) })
		}
	}
}

func checkRecovery(t *testing.T, setUp func(*steadyLoad) requestFunc, limit func(context.Context, time.Duration) (context.Context, context.CancelFunc)) {
	ctx, stop := context.WithCancel(t.Context())
	l := new(steadyLoad)
	l.serve = func(step func(context.Context) error) {
		l.tasks.Go(func() {
			for step(ctx) == nil {
			}
		})
	}
	request, results := setUp(l), make([]error, 1300)
	for i := range results {
		l.tasks.Go(func() {
			ctx, cancel := limit(ctx, time.Second)
			defer cancel()
			results[i] = request(ctx, i)
		})
		_ = env.Sleep(ctx, arrivalGap)
	}
	stop()
	l.tasks.Wait()
	require.Error(t, errors.Join(results[1:300]...), "the stall had no effect")
	require.NoError(t, errors.Join(results[1000:1200]...))
}
