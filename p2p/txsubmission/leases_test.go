package txsubmission

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Other peers hold several windows of transactions, and let go of some every 1.5 s.
func TestWithholdersThatTakeTurns(t *testing.T) {
	const turn = leaseDefault * 5 / 4
	for name, c := range map[string]struct {
		source, holders bool // are essential
		light           bool // the source is
		wait            time.Duration
		together        int // they let go of so many at a time
	}{
		"essential beside public":    {source: true},
		"essential beside essential": {source: true, holders: true, wait: turn},
		"light beside public":        {source: true, light: true, wait: turn},
		"public beside public":       {wait: turn},
		"public beside essential":    {holders: true, wait: turn},
		"a window at a time":         {together: windowMin, wait: turn},
	} {
		var took time.Duration
		report := sim.Run(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				all := loose(1, 3*windowMin, 100)
				us := newPool()
				holder := &pull{client: client(config(us)), essential: c.holders}
				err := stm.Do(ctx, func(tx *stm.Tx) error {
					for i, raw := range all {
						holder.ownLeases().Take(tx, time.Duration(i/max(c.together, 1)+1)*1500*time.Millisecond, chain.HashOf(raw))
					}
					return nil
				})
				if err != nil {
					return err
				}
				a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
				conn := p2p.Conn{Stream: a, Essential: func(context.Context) bool { return c.source }}
				conn.Light = func(context.Context) bool { return c.light }
				s.Go("server", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Stream: b}, newPool(all...)) })
				s.Go("client", func(ctx context.Context) error { return holder.client.Pull(ctx, conn) })
				began := env.Now(ctx)
				if err := us.knows(ctx, len(all)); err != nil {
					return err
				}
				took = env.Since(ctx, began)
				return errEnough
			})
		})
		require.ErrorIs(t, report.Err, errEnough, name)
		require.InDelta(t, c.wait.Seconds(), took.Seconds(), 0.2, name)
	}
}

// The peer announces one group of transactions after another. Another session holds each group for 1.5 s,
// brings its first ones, and lets go of the others. The session may wait for 2.5 s in all.
func TestWaitsInVainAddUp(t *testing.T) {
	const hold, size = 1500 * ms, 4
	for name, c := range map[string]struct {
		brought int
		want    []time.Duration
	}{
		"half are brought":  {2, []time.Duration{hold, hold, hold, hold, hold}},
		"fewer are brought": {1, []time.Duration{hold, time.Second, 0, hold, time.Second}},
	} {
		var waits []time.Duration
		simulate(t, func(ctx context.Context) {
			us, theirs := newPool(), newPool()
			ours := client(config(us))
			_, err := pulling(ctx, ours, func(ctx context.Context) error {
				for i := range c.want {
					group, began := loose(1+i*size, size, 8), env.Now(ctx)
					lease, err := stm.Query(ctx, func(tx *stm.Tx) *gate.Lease[chain.Hash] {
						return ours.leases.Take(tx, time.Hour, idsOf(announce(group...).IDs)...)
					})
					require.NoError(t, errors.Join(err, theirs.add(ctx, group...)))
					require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
						s.Go("holder", func(ctx context.Context) error {
							err := errors.Join(env.Sleep(ctx, hold), us.add(ctx, group[:c.brought]...))
							newPull(ours).release(ctx, lease)
							return err
						})
						err := us.has(ctx, group...)
						waits = append(waits, env.Since(ctx, began).Round(100*ms))
						return err
					}))
					require.NoError(t, env.Sleep(ctx, 100*ms))
				}
				return nil
			}, serving(theirs))
			require.NoError(t, err)
		})
		require.Equal(t, c.want, waits, name)
	}
}

func TestWaitForALeaseEndsWhenTheTransactionIsKnown(t *testing.T) {
	all := loose(1, 2, 8)
	simulate(t, func(ctx context.Context) {
		us, theirs := newPool(), newPool()
		_, err := pulling(ctx, client(config(us)), func(ctx context.Context) error {
			return errors.Join(env.Sleep(ctx, 100*ms), theirs.add(ctx, all...), env.Sleep(ctx, 100*ms),
				us.add(ctx, all[0]), env.Sleep(ctx, 100*ms), us.tally(ctx, 1, 0))
		}, dictate(announce(all[0])), serving(theirs))
		require.NoError(t, err)
	})
}

// The limit is for the IDs that were pending when the wait began, and is renewed only after the last of them.
func TestLimitOfAWaitCoversItsIDs(t *testing.T) {
	w := leaseWait{ids: 4, spent: time.Second}
	w.settle(plan{done: 2, known: 2})
	require.Equal(t, time.Second, w.spent)
	w.settle(plan{done: 3, known: 1, run: make([]Announced, 2)})
	require.Zero(t, w.spent)
	require.Zero(t, w.ids)

	w = leaseWait{spent: time.Second}
	w.settle(plan{done: 9, known: 9})
	require.Equal(t, time.Second, w.spent, "IDs that it never waited for earn nothing")
}

func TestOthersWaitForLeaseFor(t *testing.T) {
	one := transaction(1, 0, 8)
	for _, leaseFor := range []time.Duration{500 * ms, 20 * time.Second} {
		simulate(t, func(ctx context.Context) {
			us, honest, began := newPool(), newPool(), env.Now(ctx)
			cfg := config(us)
			cfg.LeaseFor = leaseFor
			_, err := pulling(ctx, client(cfg), func(ctx context.Context) error {
				return errors.Join(env.Sleep(ctx, 100*ms), honest.add(ctx, one), us.has(ctx, one))
			}, dictate(announce(one)), serving(honest))
			require.NoError(t, err)
			require.WithinDuration(t, began.Add(leaseFor), env.Now(ctx), 20*ms)
		})
	}
}

// A public peer owes both transactions, each from just before the other peer announces it.
func TestTrustIsAskedAtEachFetch(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		us, theirs, trusted := newPool(), newPool(), true
		ours := client(config(us))
		a, b := simnet.NewLink(ctx, simnet.Config{}).Pipe()
		var waits []time.Duration
		require.ErrorIs(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("server", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Stream: b}, theirs) })
			s.Go("client", func(ctx context.Context) error {
				return ours.Pull(ctx, p2p.Conn{Stream: a, Essential: func(context.Context) bool { return trusted }})
			})
			for _, raw := range loose(1, 2, 8) {
				began := env.Now(ctx)
				require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
					ours.leases.Take(tx, time.Second, chain.HashOf(raw))
					return nil
				}))
				require.NoError(t, errors.Join(theirs.add(ctx, raw), us.has(ctx, raw)))
				waits = append(waits, env.Since(ctx, began))
				trusted = false
			}
			return errEnough
		}), errEnough)
		require.Equal(t, []time.Duration{0, time.Second}, waits)
	})
}

func TestEssentialSessionReleasesItsOwnLease(t *testing.T) {
	ctx := t.Context()
	p := newPull(client(config(newPool())))
	p.essential, p.pending = true, announce(loose(1, 1, 8)...).IDs
	decided, err := stm.Query(ctx, p.decide)
	require.NoError(t, err)
	for _, want := range []int{1, 0} {
		held, err := stm.Query(ctx, p.client.essentialLeases.Len)
		require.NoError(t, err)
		require.Equal(t, want, held)
		p.release(ctx, decided.lease)
	}
}
