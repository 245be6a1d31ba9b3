package facts

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestKnownRemembersTheLastThatHaveLeft(t *testing.T) {
	for goneMax, want := range map[int]string{0: "e", 2: "ade", 10: "abcde"} {
		pool, err := NewPool(t.Context(), Limits{FactsMax: 2, GoneMax: goneMax})
		require.NoError(t, err)
		known, err := stm.Query(t.Context(), func(tx *stm.Tx) (known string) {
			for _, letter := range []byte("abcade") { // pushes out a, b, c, and a again
				pool.Add(tx, Normal, Of([]byte{letter}))
			}
			pool.Forget(tx, func(fact []byte) bool { return fact[0] == 'd' })
			for _, letter := range []byte("abcdef") {
				if pool.Known(tx, Of([]byte{letter}).ID) {
					known += string(letter)
				}
			}
			return known
		})
		require.NoError(t, err)
		require.Equal(t, want, known, "GoneMax %d", goneMax)
	}
	_, err := NewPool(t.Context(), Limits{GoneMax: -1})
	require.ErrorContains(t, err, "GoneMax is -1")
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
