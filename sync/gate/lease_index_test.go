package gate_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// The number of leases rises and falls, so they pass through the list, the index and its removals.
func TestLeasesAgreeWithAListAtAnySize(t *testing.T) {
	const keys = 60
	type taken struct {
		*gate.Lease[int]
		keys []int
	}
	_, err := simulate(1, func(ctx context.Context) error {
		r, l := rand.New(rand.NewPCG(1, 2)), gate.NewLeases[int]("leases")
		var live []taken
		for step := range 3000 {
			if growing := step/250%2 == 0; len(live) == 0 || (r.IntN(4) > 0) == growing {
				mine, d := taken{keys: append(r.Perm(keys)[:r.IntN(1+step%12)], r.Perm(keys)[:r.IntN(2)]...)}, time.Duration(r.IntN(200))*time.Second
				require.NoError(t, do(ctx, func(tx *stm.Tx) { mine.Lease = l.Take(tx, d, mine.keys...) }))
				live = append(live, mine)
			} else {
				i := r.IntN(len(live))
				require.NoError(t, do(ctx, func(tx *stm.Tx) { l.Release(tx, live[i].Lease); l.Release(tx, live[i].Lease) }))
				live = slices.Delete(live, i, i+1)
			}
			require.NoError(t, env.Sleep(ctx, time.Second))
			var want, got [keys]bool
			for _, x := range live {
				for _, k := range x.keys {
					want[k] = want[k] || env.Now(ctx).Before(x.Until())
				}
			}
			size := 0
			require.NoError(t, do(ctx, func(tx *stm.Tx) {
				held := l.Held(tx)
				for k := range got {
					got[k] = held(k)
				}
				size = l.Len(tx)
			}))
			require.Equal(t, want, got, "step %d", step)
			require.Len(t, live, size, "step %d", step)
		}
		return nil
	})
	require.NoError(t, err)
}

// With no other leases a lease is listed, and with many it is indexed.
func TestLeaseOwnsItsKeysAndWakesAWaiterWhenItEnds(t *testing.T) {
	for _, others := range []int{0, 40} {
		for _, size := range []int{1, 40} {
			_, err := simulate(1, func(ctx context.Context) error {
				l, keys, start := gate.NewLeases[int]("leases"), slices.Repeat([]int{7}, size), env.Now(ctx)
				require.NoError(t, do(ctx, func(tx *stm.Tx) {
					require.Equal(t, start.Add(time.Minute), l.Take(tx, time.Minute, keys...).Until())
					for range others {
						l.Take(tx, time.Second, 7, 8)
					}
					l.Release(tx, nil)
				}))
				clear(keys)
				err := do(ctx, func(tx *stm.Tx) { tx.Check(!l.Held(tx)(7)) })
				require.Equal(t, time.Minute, env.Since(ctx, start))
				return err
			})
			require.NoError(t, err)
		}
	}
}
