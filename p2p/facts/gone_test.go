package facts

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestPoolRemembersFourTimesWhatItHasHeld(t *testing.T) {
	const letters = "abcdefghijklmnop"
	for name, c := range map[string]struct {
		limits      Limits
		forgetEvery int
		want        string
	}{
		"by FactsMax": {Limits{FactsMax: 2}, 100, "ghijklmnop"},
		"by BytesMax": {Limits{FactsMax: math.MaxInt, BytesMax: 2}, 100, "ghijklmnop"},
		"by Forget":   {Limits{}, 3, "defghijklmnop"},
	} {
		pool, err := NewPool(t.Context(), c.limits)
		require.NoError(t, err)
		known, err := stm.Query(t.Context(), func(tx *stm.Tx) (known string) {
			for i, letter := range []byte(letters) {
				pool.Add(tx, Normal, Of([]byte{letter}))
				if (i+1)%c.forgetEvery == 0 {
					pool.Forget(tx, func([]byte) bool { return true })
				}
			}
			for _, letter := range []byte(letters + "z") {
				if pool.Known(tx, Of([]byte{letter}).ID) {
					known += string(letter)
				}
			}
			return known
		})
		require.NoError(t, err)
		require.Equal(t, c.want, known, name)
	}
}

func TestFactThatLeavesTwiceIsRememberedOnce(t *testing.T) {
	a, b, c := Of([]byte("a")).ID, Of([]byte("b")).ID, Of([]byte("c")).ID
	gone := goneIDs{}.with(a, 2).with(b, 2).with(b, 2)
	require.True(t, gone.has(a))
	gone = gone.with(c, 2)
	require.Equal(t, []bool{false, true, true}, []bool{gone.has(a), gone.has(b), gone.has(c)})
	require.Equal(t, 2, gone.order.Len())
}

// A node returns with facts that its peer has pushed out since. It must take only those that it has missed.
func TestGossipOfFullPoolsComesToRest(t *testing.T) {
	const held, missed = 16, 8
	var votes []Fact
	for height := range uint64(held + missed) {
		votes = append(votes, cast('A', height, 0))
	}
	var taken [2]int
	report := sim.Run(1, func(ctx context.Context) error {
		stayed, returned := newNode(ctx, Limits{FactsMax: held}), newNode(ctx, Limits{FactsMax: held})
		err := errors.Join(stayed.say(ctx, Normal, votes...), returned.say(ctx, Normal, votes[:held]...))
		if err != nil {
			return err
		}
		_, err = pulling(ctx, func(ctx context.Context) error { return env.Sleep(ctx, 100*time.Millisecond) },
			pair{client(stayed.config()), from(returned.pool)}, pair{client(returned.config()), from(stayed.pool)})
		taken = [2]int{len(stayed.took.Load(ctx)), len(returned.took.Load(ctx))}
		return err
	})
	require.NoError(t, report.Err)
	require.Equal(t, [2]int{0, missed}, taken)
}
