package facts

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/internal/recent"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func nthFact(n int) Fact { return Of(binary.BigEndian.AppendUint32(nil, uint32(n))) }

// Two windows can be under way in each direction, however few facts a pool holds.
func TestASmallPoolRemembersMoreThanCanBeUnderWay(t *testing.T) {
	for name, c := range map[string]struct {
		limits Limits
		forget bool
	}{
		"by FactsMax": {limits: Limits{FactsMax: 2}},
		"by BytesMax": {limits: Limits{FactsMax: math.MaxInt, BytesMax: 8}},
		"by Forget":   {forget: true},
	} {
		pool, err := NewPool(t.Context(), c.limits)
		require.NoError(t, err)
		stm.Commit(t.Context(), func(tx *stm.Tx) {
			for n := range 5 * FactsMax {
				pool.Add(tx, Normal, nthFact(n))
				if c.forget {
					pool.Forget(tx, func([]byte) bool { return true })
				}
			}
			require.True(t, pool.Known(tx, nthFact(0).ID), name)
			require.False(t, pool.Known(tx, nthFact(5*FactsMax).ID), name)
		})
	}
}

func TestALargePoolRemembersFourTimesWhatItHasHeld(t *testing.T) {
	const held = recent.Min/4 + 1
	pool, err := NewPool(t.Context(), Limits{FactsMax: held})
	require.NoError(t, err)
	stm.Commit(t.Context(), func(tx *stm.Tx) {
		for n := range 5*held + 1 {
			pool.Add(tx, Normal, nthFact(n))
		}
		require.False(t, pool.Known(tx, nthFact(0).ID))
		require.True(t, pool.Known(tx, nthFact(1).ID))
	})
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
