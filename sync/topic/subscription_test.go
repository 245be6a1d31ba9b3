package topic_test

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/topic"
)

// The values are their own numbers, so two counters say what a subscription must return.
func TestSubscriptionAgreesWithTwoCounters(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context()) // a call fails instead of waiting
	cancel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		history := 1 + r.IntN(4)
		news, bound := topic.New[int](history), 1+r.IntN(history)
		var s *topic.Subscription[int]
		published, at, closed := 0, 0, false
		for step := range 40 {
			switch op := r.IntN(40); {
			case step == 0 || op < 2:
				inTx(t, func(tx *stm.Tx) { s = news.Subscribe(tx, bound) })
				at = published
			case op < 3:
				inTx(t, news.Close)
				closed = true
			case op < 8:
				inTx(t, func(tx *stm.Tx) { s.Rewind(tx, op-3) })
				at = min(at, published-min(op-3, bound, published))
			case op < 24:
				_, err := prop.Send(ended, news, published)
				require.Equal(t, closed, err == prop.ErrClosed)
				if !closed {
					published++
				}
			default:
				item, err := prop.Recv(ended, s)
				require.Equal(t, at == published, err != nil)
				require.Equal(t, at == published && closed, err == prop.ErrClosed)
				if err == nil {
					next := max(at, published-bound)
					require.Equal(t, topic.Item[int]{Value: next, Missed: next - at}, item)
					at = next + 1
				}
			}
			inTx(t, func(tx *stm.Tx) {
				require.EqualValues(t, published, news.Published(tx))
				require.Equal(t, published-at, s.Behind(tx))
			})
		}
		want := prop.Props{Order: prop.FIFO, Capacity: history, Full: prop.Lags, Broadcast: true}
		require.Equal(t, want, news.Props())
		want.Capacity = bound
		require.Equal(t, want, s.Props())
	}
}

// reruns returns how often a new value makes the given number of waiting transactions run.
func reruns(t *testing.T, news *topic.Topic[int], waiters int, wait func(*stm.Tx) error) int {
	var runs atomic.Int32
	for range waiters {
		go func() {
			_ = stm.Do(t.Context(), func(tx *stm.Tx) error {
				runs.Add(1)
				return wait(tx)
			})
		}()
		synctest.Wait()
	}
	runs.Store(0)
	_, err := prop.Send(t.Context(), news, 0)
	require.NoError(t, err)
	synctest.Wait()
	return int(runs.Load())
}

func TestValueWakesOneTaskOfASharedSubscription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		news := topic.New[int](4)
		var s *topic.Subscription[int]
		inTx(t, func(tx *stm.Tx) { s = news.Subscribe(tx, 2) })
		runs := reruns(t, news, 20, func(tx *stm.Tx) error {
			_, err := s.Take(tx)
			return err
		})
		require.NotZero(t, runs)
		require.Less(t, runs, 10)
	})
}

func TestTakeWithinTheWholeHistoryDoesNotConflictWithPut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		news := topic.New[int](4)
		var s *topic.Subscription[int]
		inTx(t, func(tx *stm.Tx) {
			s = news.Subscribe(tx, 4)
			_, _ = news.Put(tx, 0)
		})
		require.Zero(t, reruns(t, news, 1, func(tx *stm.Tx) error {
			_, _ = s.Take(tx)
			return stm.ErrRetry
		}))
	})
}

func TestDeadlockNamesTheTopic(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		s := stm.Peek(ctx, func(tx *stm.Tx) *topic.Subscription[int] { return topic.New[int](2).Subscribe(tx, 1) })
		_, err := prop.Recv(ctx, s)
		return err
	})
	for _, name := range []string{"topic.next", "topic.closed", "subscription.at"} {
		require.ErrorContains(t, report.Err, name)
	}
}
