package event_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// Sync has separate code for what is ready at once, for a wait on one Go channel, and for a wait on several.
func TestGoChannelsGiveTheSameResultOnEveryPath(t *testing.T) {
	type channel = chan int
	double := func(c channel) event.Event[int] {
		return event.Wrap(event.FromChan(c), func(v int) (int, error) { return 2 * v, nil })
	}
	send := func(c channel) event.Event[int] {
		c <- 0 // it is full until the other side acts
		return event.Wrap(event.ToChan(c, 7), func(struct{}) (int, error) { return <-c, nil })
	}
	for name, c := range map[string]struct {
		event func(channel) event.Event[int]
		act   func(channel)
		want  int
		err   error
	}{
		"a value":          {double, func(c channel) { c <- 7 }, 14, nil},
		"a closed channel": {double, func(c channel) { close(c) }, 0, prop.ErrClosed},
		"room":             {send, func(c channel) { <-c }, 7, nil},
		"a cancellation":   {send, func(channel) {}, 0, context.DeadlineExceeded},
	} {
		for _, path := range []string{"ready", "one", "several"} {
			synctest.Test(t, func(t *testing.T) {
				values := make(channel, 1)
				e := c.event(values)
				if path == "several" {
					e = event.Choose(event.FromChan(make(channel)), e)
				}
				if path == "ready" {
					c.act(values)
					e = event.Choose(e, event.Tx(func(*stm.Tx) (int, error) { return 0, context.DeadlineExceeded }))
				} else {
					time.AfterFunc(time.Second, func() { c.act(values) })
				}
				got, err := event.WithTimeout(t.Context(), time.Hour, func(ctx context.Context) (int, error) { return event.Sync(ctx, e) })
				require.ErrorIs(t, err, c.err, "%s, %s", name, path)
				require.Equal(t, c.want, got, "%s, %s", name, path)
			})
		}
	}
}

func TestNilInterfacePassesBetweenChoicesOfSeveralGoChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, idle := make(chan error), make(chan error)
		time.AfterFunc(time.Second, func() { c <- <-c })
		require.NoError(t, errorOf(event.Sync(t.Context(), event.Choose(event.ToChan(idle, errBoom), event.ToChan(c, nil)))))
		got, err := event.Sync(t.Context(), event.Choose(event.FromChan(idle), event.FromChan(c)))
		require.NoError(t, err)
		require.NoError(t, got)
	})
}

func TestFailedTransactionEndsAChoiceWithGoChannelsAndIsUndone(t *testing.T) {
	for _, after := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			written, at := stm.NewVar(false), env.Now(t.Context()).Add(after)
			fails := event.Tx(func(tx *stm.Tx) (int, error) {
				tx.Check(env.Reached(tx, at))
				written.Set(tx, true)
				return 0, errBoom
			})
			later := make(chan int, 1)
			if after == 0 {
				later <- 1
			}
			_, err := event.Sync(t.Context(), event.Choose(fails, event.FromChan(later)))
			require.ErrorIs(t, err, errBoom)
			require.False(t, written.Load(t.Context()))
		})
	}
}

func TestChoiceWithAGoChannelLeavesNothingAtItsVars(t *testing.T) {
	const syncs, bytesPerSync = 5000, 40 // a wait that stays registered takes several times that
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	q := queue.FIFO(1, queue.Wait[int]())
	choice := event.Choose(event.FromChan(make(chan int)), event.Tx(q.Take))
	before := heap()
	for range syncs {
		require.ErrorIs(t, errorOf(event.Sync(ended, choice)), context.Canceled)
	}
	require.Less(t, heap()-before, syncs*bytesPerSync)
	runtime.KeepAlive(q)
}

func TestPumpIntoHandsBackWhatTheSinkLoses(t *testing.T) {
	for name, c := range map[string]struct {
		full queue.Full[int]
		want []int
	}{
		"drop oldest": {queue.DropOldest[int](), []int{1, 2}},
		"reject":      {queue.Reject[int](), []int{2, 3}},
		"wait":        {queue.Wait[int](), []int{2}},
	} {
		synctest.Test(t, func(t *testing.T) {
			in := make(chan int, 3)
			for v := range 3 {
				in <- v + 1
			}
			var undelivered []int
			err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
				event.PumpInto(s.Go, "pump", in, queue.FIFO(1, c.full), func(v int) { undelivered = append(undelivered, v) })
				synctest.Wait()
				require.Equal(t, "pump", registry.Dump(s).Below[0].Name)
				return errBoom
			})
			require.Equal(t, errBoom, err, name)
			require.Equal(t, c.want, undelivered, name)
		})
	}
}

func TestCancelledPumpReportsItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		q := queue.FIFO(1, queue.Wait[int]())
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			event.Pump(s.Go, "pump", q, nil)
			require.NoError(t, errorOf(prop.Send(ctx, q, 1)))
			synctest.Wait() // the pump holds the value
			cancel(errBoom)
			return nil
		})
		require.EqualError(t, err, "pump: boom")
	})
}
