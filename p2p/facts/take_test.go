package facts

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// Take has no room for longer than a lease, so a second session verifies the same fact. Whichever
// of the two goes first, the other must find that the fact is no longer new.
func TestFactIsTakenOnceAfterALeaseExpires(t *testing.T) {
	for seed := range uint64(16) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
			theirs, ours, room := newNode(ctx, Limits{}), newNode(ctx, Limits{}), stm.NewVar(false)
			require.NoError(t, theirs.say(ctx, Urgent, cast(1, 1, 0)))
			cfg := ours.config()
			take := cfg.Take
			cfg.Take = func(tx *stm.Tx, b Batch[vote]) error {
				tx.Check(room.Get(tx))
				require.NotEmpty(t, b.Facts)
				return take(tx, b)
			}
			wire := pair{client(cfg), from(theirs.pool)}
			wire.client.late.Store(ctx, seed/8) // it may have happened before
			_, err := pulling(ctx, func(ctx context.Context) error {
				require.NoError(t, env.Sleep(ctx, leaseFor*3/2))
				require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { room.Set(tx, true); return nil }))
				return env.Sleep(ctx, leaseFor)
			}, wire, wire)
			require.Len(t, ours.took.Load(ctx), 1, "seed %d", seed)
			return err
		}).Err)
	}
}

// watchedStream notes whether Watch was called since the last Read.
type watchedStream struct {
	p2p.Stream
	watched bool
}

func (s *watchedStream) Watch() { s.watched = true }

func (s *watchedStream) Read(p []byte) (int, error) {
	s.watched = false
	return s.Stream.Read(p)
}

// Watch ends the time that counts as the peer's load, but a real stream shows a reset only after it.
func TestTheStreamIsWatchedOnlyIfTakeWaitsLong(t *testing.T) {
	for wait, want := range map[time.Duration]bool{0: false, watchAfter / 2: false, 2 * watchAfter: true} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			theirs, ours := newNode(ctx, Limits{}), newNode(ctx, Limits{})
			require.NoError(t, theirs.say(ctx, Urgent, cast(1, 1, 0)))
			a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
			stream, cfg, room := &watchedStream{Stream: a}, ours.config(), env.Now(ctx).Add(wait)
			watched := false
			cfg.Take = func(tx *stm.Tx, _ Batch[vote]) error {
				tx.Check(env.Reached(tx, room))
				watched = stream.watched
				return errEnough
			}
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("serve", func(ctx context.Context) error {
					_ = Serve(ctx, p2p.Conn{Peer: "client", Stream: b}, theirs.pool) // the client ends it
					return nil
				})
				require.ErrorIs(t, client(cfg).Pull(ctx, p2p.Conn{Peer: "server", Stream: stream}), errEnough)
				require.Equal(t, want, watched, "after %v", wait)
				s.Stop()
				return nil
			})
		}).Err)
	}
}

// Two peers bring the same fact. The first check of it takes some time, and then fails or succeeds.
func TestOthersWaitWhileAFactIsVerified(t *testing.T) {
	for name, c := range map[string]struct {
		takes time.Duration
		err   error
		want  []time.Duration // when the checks begin
	}{
		"it is verified once":   {999 * time.Millisecond, nil, []time.Duration{0}},
		"until the check fails": {300 * time.Millisecond, errForge, []time.Duration{0, 300 * time.Millisecond}},
		"for at most a second":  {time.Minute, nil, []time.Duration{0, time.Second}},
	} {
		var began []time.Duration
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			ours, arrival := newNode(ctx, Limits{}), env.Now(ctx).Add(2*time.Millisecond)
			cfg := ours.config()
			cfg.Verify = func([]Read[vote]) error {
				began = append(began, env.Since(ctx, arrival))
				if len(began) > 1 {
					return nil
				}
				return errors.Join(env.Sleep(ctx, c.takes), c.err)
			}
			wire := pair{client(cfg), saying(message(1, cast('a', 1, 0)))}
			_, err := pulling(ctx, sleeping(2*time.Minute), wire, wire)
			require.Len(t, ours.took.Load(ctx), 1, name)
			return err
		}).Err)
		require.Equal(t, c.want, began, name)
	}
}

func TestBatchHoldsEachNewFactOnce(t *testing.T) {
	known, first, second := cast('a', 1, 0), cast('a', 2, 0), cast('a', 3, 0)
	bulk := message(9, first, known, first, second)
	bulk.Urgency = Bulk
	var batch Batch[vote]
	var verified []Read[vote]
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		cfg := newNode(ctx, Limits{}).config()
		taken := stm.NewVar(Batch[vote]{})
		cfg.After = func(_ *stm.Tx, peer p2p.PeerID) Cursor { return Cursor{50, uint64(len(peer)), 70} }
		cfg.New = func(_ *stm.Tx, peer p2p.PeerID, f Read[vote]) bool { return peer == "0" && f.ID != known.ID }
		cfg.Verify = func(facts []Read[vote]) error {
			verified = facts
			return nil
		}
		cfg.Take = func(tx *stm.Tx, b Batch[vote]) error {
			taken.Set(tx, b)
			return nil
		}
		_, err := pulling(ctx, sleeping(time.Second), pair{client(cfg), saying(message(3, known), bulk)})
		batch = taken.Load(ctx)
		return err
	}).Err)
	facts := []Read[vote]{{first, vote{'a', 2}}, {second, vote{'a', 3}}}
	require.Equal(t, facts, verified)
	require.Equal(t, Batch[vote]{Peer: "0", Urgency: Bulk, Facts: facts, At: Cursor{3, 1, 9}}, batch)
}

func TestErrorOfTakeEndsTheSessionWithoutBlame(t *testing.T) {
	errDisk := errors.New("disk full")
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		theirs := newNode(ctx, Limits{})
		require.NoError(t, theirs.say(ctx, Urgent, cast('a', 1, 0)))
		cfg := newNode(ctx, Limits{}).config()
		cfg.Take = func(*stm.Tx, Batch[vote]) error { return errDisk }
		ended, err := pulling(ctx, sleeping(time.Minute), pair{client(cfg), from(theirs.pool)})
		var v *p2p.Violation
		require.ErrorIs(t, ended[0].pull, errDisk)
		require.NotErrorAs(t, ended[0].pull, &v)
		require.NotErrorIs(t, ended[0].serve, errEnough, "the peer learns of the end")
		return err
	}).Err)
}
