package stm

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

// tokenPool is a counter whose takers wait in a Cond.
type tokenPool struct {
	free *Var[int]
	some *Cond
	runs atomic.Int64 // of take
}

func newTokenPool() *tokenPool {
	p := &tokenPool{free: NewVar(0)}
	p.some = NewCond(func(tx *Tx) bool { return p.free.Get(tx) > 0 })
	return p
}

func (p *tokenPool) take(tx *Tx) error {
	p.runs.Add(1)
	tx.Check(p.some.Holds(tx))
	return add(p.free, -1)(tx)
}

// queuedPool returns a pool in which even the first waiter joins the queue.
func queuedPool() *tokenPool {
	p := newTokenPool()
	p.some.waiters.Add(1)
	return p
}

func (p *tokenPool) requireIdle(t *testing.T) {
	t.Helper()
	requireQuiet(t, p.free)
	require.Equal(t, condIdle, p.some.state)
	require.Nil(t, p.some.first)
}

// queued reports whether a waiter is in the queue. It takes the lock, because nothing else orders
// this read before the write of a waiter that a timer wakes later.
func (p *tokenPool) queued() bool {
	p.some.mu.Lock()
	defer p.some.mu.Unlock()
	return p.some.first != nil
}

// parkIn starts a transaction in a synctest bubble, lets it park, and returns whether it has ended.
func parkIn(ctx context.Context, body func(*Tx) error) (ended func() bool) {
	var done atomic.Bool
	go func() {
		defer done.Store(true)
		caught(func() { _ = Do(ctx, body) })
	}()
	synctest.Wait()
	return func() bool { synctest.Wait(); return done.Load() }
}

func TestCondWakesOneWaiterPerToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := queuedPool()
		var ended []func() bool
		for range 100 {
			ended = append(ended, parkIn(bg, p.take))
		}
		served := 0
		for _, tokens := range []int{1, 1, 7, 91} {
			p.runs.Store(0)
			set(t, p.free, tokens)
			served += tokens
			for i := range ended {
				require.Equal(t, i < served, ended[i](), "waiter %d after %d tokens", i, served)
			}
			require.EqualValues(t, tokens, p.runs.Load())
		}
		p.requireIdle(t)
	})
}

func TestCondPassesAnUnusedWakeUpOn(t *testing.T) {
	for name, instead := range map[string]func(tx *Tx) error{
		"commit": func(*Tx) error { return nil },
		"error":  func(*Tx) error { return errBoom },
		"panic":  func(*Tx) error { panic(errBoom) },
		"goexit": func(*Tx) error { runtime.Goexit(); return nil },
		"retry":  func(*Tx) error { return ErrRetry },
	} {
		synctest.Test(t, func(t *testing.T) {
			p := queuedPool()
			ctx, cancel := context.WithCancel(bg)
			first := parkIn(ctx, func(tx *Tx) error { tx.Check(p.some.Holds(tx)); return instead(tx) })
			second := parkIn(bg, p.take)
			set(t, p.free, 1)
			require.True(t, second(), name)
			cancel()
			require.True(t, first(), name)
			p.requireIdle(t)
		})
	}
}

// Each body waits behind another transaction, for a write that leaves the Cond false.
func TestCondHidesNoOtherWakeUp(t *testing.T) {
	for name, done := range map[string]func(tx *Tx, p *tokenPool) bool{
		"a read before": func(tx *Tx, p *tokenPool) bool { return p.free.Get(tx) == 0 || p.some.Holds(tx) },
		"a read after":  func(tx *Tx, p *tokenPool) bool { return p.some.Holds(tx) || p.free.Get(tx) == 0 },
		"its own write": func(tx *Tx, p *tokenPool) bool { _ = add(p.free, 1)(tx); return p.some.Holds(tx) },
		"a compacted read": func(tx *Tx, p *tokenPool) bool {
			done, other := p.some.Holds(tx) || p.free.Get(tx) == 0, NewVar(0)
			for range 3 * compactReadsFrom {
				other.Get(tx)
			}
			return done
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := queuedPool()
			set(t, p.free, -1)
			parkIn(t.Context(), p.take)
			ended := parkIn(t.Context(), func(tx *Tx) error { tx.Check(done(tx, p)); return nil })
			require.False(t, ended(), name)
			set(t, p.free, 0)
			require.True(t, ended(), name)
		})
	}
}

func TestCondFollowsItsPredicateToOtherVarsAndInstants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, at := NewVar(false), NewVar(false), time.Now().Add(time.Hour)
		c := NewCond(func(tx *Tx) bool {
			if !a.Get(tx) || !b.Get(tx) {
				return false
			}
			tx.WakeAt(at)
			return !tx.Now().Before(at)
		})
		var last func() bool
		for range 6 {
			last = parkIn(bg, func(tx *Tx) error { tx.Check(c.Holds(tx)); return nil })
		}
		set(t, a, true)
		require.False(t, last())
		set(t, b, true)
		require.False(t, last())
		<-time.NewTimer(time.Hour).C
		require.True(t, last())
		requireQuiet(t, a, b)
	})
}

func TestCondPredicatePanicsInEachWaiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		divisor := NewVar(2)
		c := NewCond(func(tx *Tx) bool { return 1/divisor.Get(tx) == 1 })
		var last func() bool
		for range 4 {
			last = parkIn(bg, func(tx *Tx) error { tx.Check(c.Holds(tx)); return nil })
		}
		set(t, divisor, 0)
		require.True(t, last())
		requireQuiet(t, divisor)
	})
}

// A token goes round between two pools, among workers of which half keep being cancelled. The
// bubble reports a lost wake-up as a deadlock.
func TestCondLosesNoWakeUp(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		pools := []*tokenPool{newTokenPool(), newTokenPool()}
		set(t, pools[0].free, 1)
		either := func(tx *Tx) error { return OrElse(tx, pools[0].take, pools[1].take) }
		for range long.N(300, 30_000) {
			var wg sync.WaitGroup
			for worker := range 8 {
				wg.Go(func() {
					for round := range 4 {
						ctx, cancel := context.WithCancel(bg)
						if worker%2 == 0 {
							wg.Go(cancel)
						}
						if Do(ctx, either) == nil {
							runtime.Gosched()
							_ = Do(ctx, add(pools[(worker/2+round)%2].free, 1))
						}
						cancel()
					}
				})
			}
			wg.Wait()
			for _, p := range pools {
				p.requireIdle(t)
				require.Zero(t, p.some.waiters.Load())
			}
		}
		require.Equal(t, 1, pools[0].free.Load(bg)+pools[1].free.Load(bg))
	})
}

func TestModelAcceptsValuesThatHoldACond(t *testing.T) {
	v, c := NewVar[*Cond](nil), newTokenPool().some
	step := new(Model).Run("", func(tx *Tx) error { v.Set(tx, c); return nil })
	require.NotEmpty(t, step.Next)
}
