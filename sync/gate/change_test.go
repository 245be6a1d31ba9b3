package gate_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// outcomes lets callers ask for some amounts in order, and runs change a second later. It returns when and how
// each call has ended.
func outcomes(t *testing.T, take func(context.Context, int) error, amounts []int, change func(context.Context)) []string {
	ended := make([]string, len(amounts))
	_, err := simulate(1, func(ctx context.Context) error {
		began := env.Now(ctx)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i, n := range amounts {
				s.Go("caller", func(ctx context.Context) error {
					require.NoError(t, env.Sleep(ctx, time.Duration(i)*time.Millisecond))
					err := take(ctx, n)
					ended[i] = fmt.Sprint(env.Since(ctx, began).Round(100*time.Millisecond), " ", err)
					return nil
				})
			}
			require.NoError(t, env.Sleep(ctx, time.Second))
			change(ctx)
			return nil
		})
	})
	require.NoError(t, err)
	return ended
}

func TestALargerSemaphoreServesItsWaiters(t *testing.T) {
	s := gate.NewSemaphore(2)
	ended := outcomes(t, s.Acquire, []int{2, 2, 1}, func(ctx context.Context) {
		stm.Commit(ctx, func(tx *stm.Tx) { s.Resize(tx, 5) })
	})
	require.Equal(t, []string{"0s <nil>", "1s <nil>", "1s <nil>"}, ended)
	stm.Commit(t.Context(), func(tx *stm.Tx) { s.Release(tx, 5) })
	require.NoError(t, s.Acquire(t.Context(), 5))
}

func TestASmallerSemaphoreWaitsForItsHoldersAndRefusesWhatCannotFit(t *testing.T) {
	s := gate.NewSemaphore(4)
	ended := outcomes(t, s.Acquire, []int{4, 3, 1}, func(ctx context.Context) {
		stm.Commit(ctx, func(tx *stm.Tx) { s.Resize(tx, 2) })
		require.ErrorIs(t, s.Acquire(ctx, 5), gate.ErrNever)
		for range 4 {
			require.NoError(t, env.Sleep(ctx, time.Second))
			stm.Commit(ctx, func(tx *stm.Tx) { s.Release(tx, 1) })
		}
	})
	require.Equal(t, []string{"0s <nil>", "1s " + gate.ErrNever.Error(), "4s <nil>"}, ended)
}

// A tenth of a token has been added when the rate changes.
func TestANewRateHoldsForThoseWhoWait(t *testing.T) {
	for _, c := range []struct {
		every time.Duration
		burst int
		want  []string
	}{
		{10 * time.Second, 2, []string{"0s <nil>", "20s <nil>", "30s <nil>"}},
		{time.Second, 2, []string{"0s <nil>", "2.9s <nil>", "3.9s <nil>"}},
		{100 * time.Second, 5, []string{"0s <nil>", "3m11s <nil>", "4m51s <nil>"}},
		{10 * time.Second, 1, []string{"0s <nil>", "1s " + gate.ErrNever.Error(), "10s <nil>"}},
	} {
		l := gate.NewLimiter(10*time.Second, 2)
		ended := outcomes(t, l.Wait, []int{2, 2, 1}, func(ctx context.Context) {
			stm.Commit(ctx, func(tx *stm.Tx) { l.SetRate(tx, c.every, c.burst) })
		})
		require.Equal(t, c.want, ended)
	}
}

func TestANewRateKeepsTheSavedTokensUpToItsBurst(t *testing.T) {
	_, err := simulate(1, func(ctx context.Context) error {
		l := gate.NewLimiter(time.Hour, 10)
		return do(ctx, func(tx *stm.Tx) {
			require.True(t, l.Allow(tx, 3))
			for _, c := range []struct{ burst, want int }{{100, 7}, {7, 7}, {4, 4}, {10, 4}} {
				l.SetRate(tx, time.Duration(c.burst)*time.Minute, c.burst)
				require.Equal(t, c.want, l.Tokens(tx), "with a burst of %d", c.burst)
			}
		})
	})
	require.NoError(t, err)
}

func TestDueIsWhenWaitWouldReturn(t *testing.T) {
	for _, c := range []struct {
		ahead []int
		n     int
		want  time.Duration
	}{
		{nil, 3, 0},
		{[]int{3}, 1, 9 * time.Second},
		{[]int{3, 2, 3}, 2, 69 * time.Second},
		{[]int{3, 2}, 0, 0},
	} {
		l := gate.NewLimiter(10*time.Second, 3)
		outcomes(t, l.Wait, c.ahead, func(ctx context.Context) {
			_, err := stm.Atomically(ctx, func(tx *stm.Tx) (time.Time, error) { return l.Due(tx, 4) })
			require.ErrorIs(t, err, gate.ErrNever)
			due, err := stm.Atomically(ctx, func(tx *stm.Tx) (time.Time, error) { return l.Due(tx, c.n) })
			require.NoError(t, err)
			require.Equal(t, c.want, due.Sub(env.Now(ctx)))
			require.NoError(t, l.Wait(ctx, c.n))
			require.Zero(t, env.Since(ctx, due))
		})
	}
}
