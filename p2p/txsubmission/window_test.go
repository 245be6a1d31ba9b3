package txsubmission

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
)

func TestWindowCountsTransactions(t *testing.T) {
	w := adaptiveWindow{}
	w.refused()
	for range 10 {
		w.accepted()
	}
	require.Equal(t, windowMin+10, w.size())
	w.refused()
	require.Equal(t, windowMin+9, w.size())
	w.known(12)
	require.Equal(t, windowMin+6, w.size())
}

// Each reply brings 16 transactions.
func TestSlowReplyHalvesWhatWasAdded(t *testing.T) {
	w, now := adaptiveWindow{}, time.Unix(1, 0)
	for i, reply := range []struct {
		after, took time.Duration // after the last arrival
		added       int
	}{
		{0, 100 * ms, 16},
		{0, 10 * ms, 32},
		{0, 60 * ms, 48},
		{0, 60*ms + 1, 24},
		{time.Minute, 100 * ms, 12},
		{1, 100 * ms, 6}, // a new period, and the fastest of the last still counts
		{time.Minute, 100 * ms, 3},
		{1, 200 * ms, 1},
		{0, 150 * ms, 17},
	} {
		for range 16 {
			w.accepted()
		}
		now = now.Add(reply.after)
		w.replied(now.Add(-reply.took), now)
		require.Equal(t, windowMin+reply.added, w.size(), "reply %d", i)
	}
}

func TestOurOwnSlownessDoesNotShrinkTheWindow(t *testing.T) {
	all := loose(1, 8, 8)
	simulate(t, func(ctx context.Context) {
		cfg := config(newPool())
		cfg.offer(func(ctx context.Context, raw []byte) error {
			return env.Sleep(ctx, time.Duration(numberOf(raw))*time.Second)
		})
		a, b := p2ptest.Pipe(ctx)
		require.ErrorIs(t, registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("server", func(ctx context.Context) error {
				return dictate(bring(all[:4]...), bring(all[4:]...))(ctx, p2p.Conn{Stream: b})
			})
			conn := p2p.Conn{Stream: a}
			idle, s := newInitiator(ctx, conn)
			p := client(cfg).newPull(&conn, s)
			for run := range slices.Chunk(announce(all...).IDs, 4) {
				var err error
				idle, err = p.request(ctx, idle, run, env.Now(ctx))
				require.NoError(t, err)
			}
			require.Equal(t, windowMin+len(all), p.window.size())
			return errEnough
		}), errEnough)
	})
}

func TestPauseComesAfterAWholeWindowOfKnownIDs(t *testing.T) {
	p := newPull(client(config(newPool())))
	for range WindowMax {
		p.window.accepted()
	}
	p.pace(t.Context(), plan{known: WindowMax / 2})
	require.Zero(t, p.conduct.until)
	p.pace(t.Context(), plan{known: WindowMax / 2})
	require.NotZero(t, p.conduct.until)
}
