package event_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/prop"
)

// party sends 7 or receives, and returns the value that has passed.
type party = func(ctx context.Context, c *event.Chan[int]) (int, error)

func sendSeven(c *event.Chan[int]) event.Event[int] {
	return event.Wrap(event.Send(c, 7), func(struct{}) (int, error) { return 7, nil })
}

// ways returns the ways to take one side of a meeting.
func ways(method party, side func(*event.Chan[int]) event.Event[int]) map[string]party {
	return map[string]party{
		"method": method,
		"event":  func(ctx context.Context, c *event.Chan[int]) (int, error) { return event.Sync(ctx, side(c)) },
		"choice": func(ctx context.Context, c *event.Chan[int]) (int, error) {
			wrong := event.Wrap(side(event.NewChan[int]()), func(int) (int, error) { return 0, errBoom })
			idle := event.Tx(func(*stm.Tx) (int, error) { return 0, stm.ErrRetry })
			return event.Sync(ctx, event.Choose(wrong, side(c), idle))
		},
	}
}

// eachPair runs test for every way to send and to receive, with either of them first.
func eachPair(t *testing.T, test func(t *testing.T, first, second party)) {
	senders := ways(func(ctx context.Context, c *event.Chan[int]) (int, error) { return 7, c.Send(ctx, 7) }, sendSeven)
	receivers := ways(func(ctx context.Context, c *event.Chan[int]) (int, error) { return c.Recv(ctx) }, event.Recv[int])
	for sends, sender := range senders {
		for receives, receiver := range receivers {
			t.Run(fmt.Sprint(sends, " sends, then ", receives), func(t *testing.T) { test(t, sender, receiver) })
			t.Run(fmt.Sprint(receives, " receives, then ", sends), func(t *testing.T) { test(t, receiver, sender) })
		}
	}
}

// meet lets first wait for a second, and second arrive after a delay and wait for an hour.
func meet(ctx context.Context, delay time.Duration, first, second party) (values [2]int, errs [2]error) {
	c := event.NewChan[int]()
	_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("first", func(ctx context.Context) error {
			values[0], errs[0] = event.WithTimeout(ctx, time.Second, func(ctx context.Context) (int, error) { return first(ctx, c) })
			return nil
		})
		_ = env.Sleep(ctx, delay)
		values[1], errs[1] = event.WithTimeout(ctx, time.Hour, func(ctx context.Context) (int, error) { return second(ctx, c) })
		return nil
	})
	return values, errs
}

func TestEveryWayToSendMeetsEveryWayToReceive(t *testing.T) {
	eachPair(t, func(t *testing.T, first, second party) {
		synctest.Test(t, func(t *testing.T) {
			values, errs := meet(t.Context(), time.Millisecond, first, second)
			require.Equal(t, [2]error{}, errs)
			require.Equal(t, [2]int{7, 7}, values)
		})
	})
}

func TestMeetingAtADeadlineHappensForBothOrNeither(t *testing.T) {
	eachPair(t, func(t *testing.T, first, second party) {
		met := map[bool]bool{}
		for seed := range uint64(40) {
			var errs [2]error
			require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
				_, errs = meet(ctx, time.Second, first, second)
				return nil
			}).Err)
			require.Equal(t, errs[0] == nil, errs[1] == nil, "seed %d: %v", seed, errs)
			met[errs[0] == nil] = true
		}
		require.Len(t, met, 2, "both outcomes occur")
	})
}

// Senders give up at the instant at which a receiver takes their values one after another.
func TestSenderThatGivesUpTooLateLeavesTheLineIntact(t *testing.T) {
	inSimulatedScope(t, func(ctx context.Context, _ *registry.Scope) error {
		c := event.NewChan[int]()
		var sent, received []int
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for v := range 8 {
				s.Go("sender", func(ctx context.Context) error {
					ctx, cancel := env.WithTimeout(ctx, time.Second)
					defer cancel()
					if c.Send(ctx, v) == nil {
						sent = append(sent, v)
					}
					return nil
				})
			}
			err := env.Sleep(ctx, time.Second)
			for range 16 {
				if v, err := event.WithTimeout(ctx, time.Second, c.Recv); err == nil {
					received = append(received, v)
				}
			}
			return err
		})
		require.ElementsMatch(t, sent, received)
		return err
	})
}

func TestCloseFailsEveryWayToWaitAndToArrive(t *testing.T) {
	eachPair(t, func(t *testing.T, first, second party) {
		synctest.Test(t, func(t *testing.T) {
			_, errs := meet(t.Context(), time.Millisecond, first, func(ctx context.Context, c *event.Chan[int]) (int, error) {
				require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
					c.Close(tx)
					return nil
				}))
				return second(ctx, c)
			})
			require.Equal(t, [2]error{prop.ErrClosed, prop.ErrClosed}, errs)
		})
	})
}

func TestChanStatesItsContract(t *testing.T) {
	require.Equal(t, prop.Props{Order: prop.FIFO, Full: prop.Waits, Fair: true}, event.NewChan[int]().Props())
}

// watchedContext never ends, and counts the functions that wait for its end.
type watchedContext struct {
	context.Context
	done     chan struct{}
	watchers int
}

func (c *watchedContext) Done() <-chan struct{} { return c.done }

func (c *watchedContext) AfterFunc(func()) func() bool {
	c.watchers++
	return func() bool {
		c.watchers--
		return true
	}
}

func TestDoneWatchesItsContextOnlyDuringSync(t *testing.T) {
	other := &watchedContext{Context: context.Background(), done: make(chan struct{})}
	ended := event.Wrap(event.Done(other), func(cause error) (int, error) { return 0, cause })
	during, err := event.Sync(t.Context(), event.Choose(ended, event.Tx(func(*stm.Tx) (int, error) { return other.watchers, nil })))
	require.NoError(t, err)
	require.Equal(t, 1, during)
	require.Zero(t, other.watchers)
}

func TestDoneOfAnEndedContextCanHappenAtOnce(t *testing.T) {
	other, cancel := context.WithCancelCause(t.Context())
	cancel(errBoom)
	for range 20 {
		cause, err := event.Sync(t.Context(), event.Choose(event.Done(other), event.Always[error](nil)))
		require.NoError(t, err)
		require.Equal(t, errBoom, cause)
	}
}
