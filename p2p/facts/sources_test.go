package facts

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// listed returns the facts that a source has at an urgency, as one string.
func listed(ctx context.Context, t *testing.T, src Source, u Urgency, at uint64) string {
	all, err := stm.Query(ctx, func(tx *stm.Tx) (all string) {
		for _, fact := range src.From(tx, u, at) {
			all += string(fact)
		}
		return all
	})
	require.NoError(t, err)
	return all
}

func TestHeldGivesWhatIsStillWorthTelling(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		all, late := newNode(ctx, Limits{}), newNode(ctx, Limits{}) // they number alike
		held := Hold(all.pool, time.Second)
		held.Late = late.pool
		say := func(u Urgency, letter string) {
			require.NoError(t, errors.Join(all.say(ctx, u, Of([]byte(letter))), late.say(ctx, u, Of([]byte(letter)))))
		}
		say(Urgent, "u")
		say(Normal, "a")
		say(Normal, "b")
		say(Bulk, "x")
		say(Bulk, "y")
		say(Bulk, "c")
		require.NoError(t, all.say(ctx, Bulk, Of([]byte("d"))))
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			late.pool.Forget(tx, func(fact []byte) bool { return bytes.ContainsAny(fact, "uaxy") })
			return nil
		}))
		given := func() string {
			return listed(ctx, t, held, Urgent, 0) + listed(ctx, t, held, Normal, 0) + listed(ctx, t, held, Bulk, 0)
		}
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Equal(t, "u", given(), "nothing that is held goes without Run")

		running, cancel := env.WithTimeout(ctx, time.Minute)
		defer cancel()
		require.ErrorIs(t, held.Run(running), context.DeadlineExceeded)
		require.Equal(t, "ubc", given())
		require.NoError(t, late.say(ctx, Bulk, Of([]byte("d"))))
		require.Equal(t, "ubcd", given(), "it has been held back already")
		return nil
	}).Err)
}

// A session has all that is due, or nothing that is due was worth telling.
func TestHeldFactWakesNoSession(t *testing.T) {
	for _, worthTelling := range []bool{true, false} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			all, late := newNode(ctx, Limits{}), newNode(ctx, Limits{})
			held, at := Hold(all.pool, time.Second), uint64(0)
			held.Late = late.pool
			require.NoError(t, all.say(ctx, Normal, Of([]byte("a"))))
			if worthTelling {
				at = uint64(env.Now(ctx).UnixNano()) + 1
				require.NoError(t, late.say(ctx, Normal, Of([]byte("a"))))
			}
			running, cancel := env.WithTimeout(ctx, time.Minute)
			defer cancel()
			require.Error(t, held.Run(running))
			held.Late = nil // a session that looked at it would wait for its changes
			require.Empty(t, listed(ctx, t, held, Normal, at))
			return nil
		}).Err)
	}
}

func TestPoolNumbersOutlastARestart(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		cursor := uint64(env.Now(ctx).UnixNano()) + 2 // behind two facts of an earlier pool
		require.NoError(t, env.Sleep(ctx, time.Second))
		n := newNode(ctx, Limits{})
		require.NoError(t, n.say(ctx, Bulk, Of([]byte("a")), Of([]byte("b")), Of([]byte("c"))))
		first := uint64(env.Now(ctx).UnixNano())
		for at, want := range map[uint64]string{2: "abc", cursor: "abc", first + 1: "bc", first + 3: "", first + 4: "abc"} {
			require.Equal(t, want, listed(ctx, t, n.pool, Bulk, at))
		}
		return nil
	}).Err)
}

func TestPoolDefaultsAndLowestLimits(t *testing.T) {
	p, err := NewPool(t.Context(), Limits{})
	require.NoError(t, err)
	require.Equal(t, []int{4096, 16 << 20}, []int{p.limits.FactsMax, p.limits.BytesMax})
	require.True(t, p.Match([]byte("any"), nil))
	_, err = NewPool(t.Context(), Limits{FactsMax: 1, BytesMax: 1})
	require.NoError(t, err)
	_, err = NewPool(t.Context(), Limits{BytesMax: -1})
	require.ErrorContains(t, err, "BytesMax -1")
}
